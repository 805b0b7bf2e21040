package entity

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// confusingText returns a text that looks like structure, often with a plain stretch that ends anywhere.
func confusingText(rng *rand.Rand) string {
	pieces := []string{"k", "1", "2", `"`, `\`, "{", "}", "[", "]", ",", ":", `,"k1":`, "\n", strings.Repeat("x", rng.IntN(2*stretchBytes))}
	var text string
	for range rng.IntN(4) {
		text += pieces[rng.IntN(len(pieces))]
	}
	return text
}

// confusingObject returns an object whose keys recur in its inner objects and in its texts.
func confusingObject(rng *rand.Rand, members, depth int) map[string]any {
	object := map[string]any{}
	plain := rng.IntN(30)
	for range members {
		key, value := fmt.Sprint("k", rng.IntN(8*comparedMembers)), any(rng.IntN(100))
		switch draw := rng.IntN(5 + plain); {
		case draw == 0:
			key = confusingText(rng)
		case draw == 1:
			value = confusingText(rng)
		case draw == 2:
			value = []any{confusingText(rng), ",", ":", []any{confusingText(rng)}}
		case draw == 3 && depth < 2:
			value = confusingObject(rng, rng.IntN(members), depth+1)
		case draw == 4 && depth < 2:
			value = []any{confusingObject(rng, rng.IntN(4), depth+1)}
		}
		object[key] = value
	}
	return object
}

func TestMember_FindsWhatADecoderFinds(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		object, err := json.Marshal(confusingObject(rng, rng.IntN(8*comparedMembers), 0))
		var members map[string]json.RawMessage
		if err == nil {
			err = json.Unmarshal(object, &members)
		}
		if err != nil {
			t.Fatal(err)
		}

		names := []string{"", ",", ":"}
		for name := range members {
			names = append(names, name)
		}
		for i := range 8 * comparedMembers {
			names = append(names, fmt.Sprint("k", i))
		}

		for _, name := range names {
			want, exists := members[name]
			if got, ok := AttributeOf(object, AppendString(nil, name)); ok != exists || string(got) != string(want) {
				t.Fatalf("the member %q of %s is %s, %t; want %s", name, object, got, ok, want)
			}
			AttributeOf(object[:rng.IntN(len(object))], AppendString(nil, name)) // It must not panic.
		}
	})
}

func BenchmarkMember(b *testing.B) {
	mapOf := func(keys int, value any) map[string]any {
		object := map[string]any{}
		for i := range keys {
			object[fmt.Sprint("s", i)] = value
		}
		return object
	}
	for _, c := range []struct {
		name, key string
		object    map[string]any
	}{
		{"ordinary", "year", map[string]any{"brand": "Acme", "price": 12.5, "size": mapOf(2, 30), "tags": []string{"oak", "red"}, "year": 2020}},
		{"in a map", "s456", mapOf(800, 17)},
		{"in a map of objects", "s456", mapOf(800, map[string]int{"n": 17})},
		{"behind escapes", "year", map[string]any{"body": strings.Repeat(`"a": `, 1000), "year": 2020}},
		{"behind a map", "year", map[string]any{"stock": mapOf(800, 17), "year": 2020}},
		{"behind a text", "year", map[string]any{"body": strings.Repeat("lorem ", 1000), "year": 2020}},
	} {
		object, err := json.Marshal(c.object)
		if err != nil {
			b.Fatal(err)
		}
		key := AppendString(nil, c.key)
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				AttributeOf(object, key)
			}
		})
	}
}
