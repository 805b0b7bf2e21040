package lint

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the counts of words to avoid")

// avoid has words that describe processes as people, or that have a plainer form. CONTRIBUTING.md says what to
// write instead.
const avoid = "nobody|anybody|somebody|everybody|whoever|anew|for ever|any more|no more|latched|hear|hears|heard|tell|tells|told|promise|promised|promises|born|by itself"

// avoided counts the words to avoid in text. A regular expression needs many seconds for the module.
func avoided(text string) (n int) {
	text = " " + strings.ToLower(text) + " "
	inWord := func(c byte) bool { return c == '_' || 'a' <= c && c <= 'z' || '0' <= c && c <= '9' }
	for word := range strings.SplitSeq(avoid, "|") {
		around := strings.Split(text, word)
		for i, after := range around[1:] {
			if before := around[i]; before != "" && after != "" && !inWord(before[len(before)-1]) && !inWord(after[0]) {
				n++
			}
		}
	}
	return n
}

func TestWords_AreCountedWhole(t *testing.T) {
	if n := avoided("Nobody hears a heartbeat any more; stubborn, told"); n != 4 {
		t.Errorf("%d words to avoid, want 4", n)
	}
}

// The number of words to avoid may only fall, package by package. `go test ./testenv/lint -run Words -update` writes
// lower counts.
func TestWords_BecomeFewer(t *testing.T) {
	const counts = "testdata/words.txt"
	now := map[string]int{}
	for _, p := range packages(t) {
		for _, f := range p.files {
			if f.generated || f.name == "testenv/lint/words_test.go" {
				continue
			}
			text, err := os.ReadFile(root + "/" + f.name)
			if err != nil {
				t.Fatal(err)
			}
			if n := avoided(string(text)); n > 0 {
				now[p.path] += n
			}
		}
	}
	was := map[string]int{}
	text, err := os.ReadFile(counts)
	if err != nil && !*update {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var path string
		var n int
		if _, err := fmt.Sscan(line, &path, &n); err != nil {
			t.Fatalf("%s: %q: %v", counts, line, err)
		}
		was[path] = n
	}
	var out bytes.Buffer
	for _, path := range slices.Sorted(maps.Keys(now)) {
		if now[path] > was[path] && !*update {
			t.Errorf("%s has %d words to avoid, %d before; CONTRIBUTING.md has the words to use instead", path, now[path], was[path])
		}
		fmt.Fprintln(&out, path, now[path])
	}
	if *update {
		if err := os.WriteFile(counts, out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
