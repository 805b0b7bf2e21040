package column

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
)

// keys are few and have dots, so that different members often have the same path.
var keys = []string{"a", "b", "", "a.b", "a.", "b.a", "a.b.a", "q\""}

func anyObject(rng *rand.Rand, depth int) map[string]any {
	object := map[string]any{}
	for range rng.IntN(5) {
		object[keys[rng.IntN(len(keys))]] = anyValue(rng, depth+1)
	}
	return object
}

func anyValue(rng *rand.Rand, depth int) any {
	switch draw := rng.IntN(7); {
	case draw < 2 && depth < 4:
		return anyObject(rng, depth)
	case draw < 4 && depth < 4:
		return []any{anyValue(rng, depth+1), anyValue(rng, depth+1)}
	}
	return []any{nil, true, rng.IntN(4), fmt.Sprint(rng.IntN(4))}[rng.IntN(4)]
}

// pathsOf returns all paths of up to so many keys.
func pathsOf(length int) []string {
	paths := slices.Clone(keys)
	if length > 1 {
		for _, rest := range pathsOf(length - 1) {
			for _, key := range keys {
				paths = append(paths, key+"."+rest)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func TestSplit_FindsWhatAFilterFindsAtEachPath(t *testing.T) {
	t.Parallel()
	paths := pathsOf(4)
	columns := make([]ID, len(paths))
	for i, path := range paths {
		columns[i] = Of(path)
	}

	var s splitter
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		for range 5 {
			attrs, err := json.Marshal(anyObject(rng, 0))
			if err != nil {
				t.Fatal(err)
			}
			want := []value{{IDs, []byte(`"i\""`)}, {Created, []byte("7")}}
			for i, path := range paths {
				for raw := range filter.Values(attrs, path) {
					want = append(want, value{columns[i], raw})
				}
			}
			slices.SortFunc(want, value.compare)
			want = slices.CompactFunc(want, value.equal)

			got := s.split(`i"`, &entity.Item{Created: 7, Attrs: attrs})
			if !slices.EqualFunc(got, want, value.equal) {
				t.Fatalf("%s has %d values, want %d", attrs, len(got), len(want))
			}
		}
	})
}

// Changes is part of the replicated state, so these bytes must never change.
func TestChanges_Format(t *testing.T) {
	t.Parallel()
	changes := NoChanges().With(Of("price"), Words, Of("price"))
	if got, want := fmt.Sprintf("%x", changes), "015c36e19600000003"; got != want {
		t.Errorf("the changes are %s, want %s", got, want)
	}
	if !changes.Has(Words) || changes.Has(Of("title")) || changes.Has(IDs) {
		t.Errorf("%x has the wrong columns", changes)
	}

	many := NoChanges()
	for i := range 2 * maxTags {
		changes = changes.With(Of(fmt.Sprint(i)))
		many = many.With(Of(fmt.Sprint(i)))
	}
	if !many.Has(Of("title")) || many.Has(Words) || many.Has(IDs) {
		t.Errorf("too many attributes give %x, which must stand for all attributes and nothing else", many)
	}
	for _, reworded := range []Changes{changes, many.With(Words)} {
		if got, want := fmt.Sprintf("%x", reworded), "010000000400000003"; got != want {
			t.Errorf("too many attributes and the words give %s, want %s", got, want)
		}
	}
}

func valuesIn(b *Block) (all [][]string) {
	for offset := range uint32(BlockItems) {
		var values []string
		for _, code := range b.Codes(offset) {
			values = append(values, string(b.Value(code)))
		}
		all = append(all, values)
	}
	return all
}

// A record is refused, or gives a block that can be read and rewritten.
func FuzzBlock(f *testing.F) {
	var e encoder
	e.add(3, []value{{raw: []byte("1")}, {raw: []byte(`"a"`)}})
	e.add(BlockItems-1, []value{{raw: bytes.Repeat([]byte("9"), maxValueBytes+1)}})
	record, bounds := e.finish(nil)
	e.add(3, nil)
	record, _ = e.finish(record)
	f.Add(record)
	f.Add(appendEntry(nil, 5, bounds))

	f.Fuzz(func(t *testing.T, record []byte) {
		var g Group
		_ = g.Widen(record) // It must not panic.

		var b, again Block
		if b.extend(record) != nil {
			return
		}
		var e encoder
		e.addBlock(&b, &Bits{})
		segment, _ := e.finish(nil)
		if err := again.extend(segment); err != nil || !slices.EqualFunc(valuesIn(&b), valuesIn(&again), slices.Equal) {
			t.Fatalf("the rewritten block differs; error %v", err)
		}
	})
}
