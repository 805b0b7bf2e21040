package record

import (
	"math/rand/v2"
	"strings"
	"testing"

	"encoding/json/jsontext"
)

// drawValue returns JSON whose objects are often in order, with names whose orders by bytes and by UTF-16 differ.
func drawValue(random *rand.Rand, depth int) string {
	names := []string{``, `a`, `a b`, `a!`, `a#`, `aa`, `\u0041`, `B`, `b`, `\uffff`, "\uffee", "\U0001F600"}
	if depth == 0 {
		return `1`
	}

	var parts []string
	if random.IntN(4) == 0 {
		for range random.IntN(3) {
			parts = append(parts, drawValue(random, depth-1))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	for _, i := range random.Perm(len(names))[:random.IntN(3)] {
		parts = append(parts, ` "`+names[i]+`" : `+drawValue(random, depth-1))
	}
	return "{" + strings.Join(parts, ",") + "}"
}

func TestCanonical_SkipsTheOrderingOnlyIfItChangesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	skipped := 0
	for range 5000 {
		f := field{name: "x", value: jsontext.Value(drawValue(random, 1+random.IntN(3)))}
		want, err := jsontext.AppendFormat([]byte(`{"x":`), f.value, jsontext.ReorderRawObjects(true))
		if err != nil {
			t.Fatal(err)
		}

		var d Decoder
		if err := d.canonical([]field{f}); err != nil || string(d.attrs) != string(want)+"}" {
			t.Fatalf("%s is stored as %s (%v), want %s}", f.value, d.attrs, err, want)
		}
		if ordered, _ := d.checkValue(f); ordered && strings.Contains(string(f.value), `, "`) {
			skipped++
		}
	}
	if skipped == 0 {
		t.Error("no object with several names was found to be in order")
	}
}
