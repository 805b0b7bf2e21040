package rank

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/testenv"
)

// meterOf returns a meter for a text whose words match only their own terms, and all its pairs.
func meterOf(typed string) (*orderMeter, pairs) {
	schema := &entity.Collection{}
	schema.Analysis = text.Latest
	analyzer := schema.Analyzer()

	q := &interpret.Query{}
	for word, term := range analyzer.Terms(typed) {
		if len(q.Words) < interpret.MaxWords {
			q.Words = append(q.Words, interpret.Word{Typed: word, Stem: term, Matches: []interpret.Match{{Term: interpret.Term{Term: term}}}})
		}
	}
	return newOrderMeter(schema, analyzer, q), everyPair(max(len(q.Words), 1))
}

// readExcerptsPlainly is readExcerpts with a comparison at each byte.
func readExcerptsPlainly(m *orderMeter, stored []byte, wanted pairs) {
	for _, l := range m.leads {
		if wanted&l.pair == 0 {
			continue
		}

		for _, sought := range [][]byte{l.sought.lower, l.sought.upper} {
			excerpts := 0
			for at := range stored {
				if m.found.typed&l.pair != 0 || excerpts == mostExcerpts || !bytes.HasPrefix(stored[at:], sought) {
					continue
				}

				from, to := max(at-nearBytes, 0), at+len(sought)
				if l.isFirst {
					from = at
					to = min(to+nearBytes, len(stored))
				}
				if l.other.isIn(stored[from:to]) {
					m.read(excerptOf(stored, from, to), false, l.pair)
					excerpts++
				}
			}
		}
		if m.found.next&l.pair == 0 {
			return
		}
	}
}

// checkExcerpts compares readExcerpts with readExcerptsPlainly, and returns the order.
func checkExcerpts(t *testing.T, typed, value string) wordOrder {
	t.Helper()
	quoted := entity.AppendString(nil, strings.ToValidUTF8(value, " "))
	stored := quoted[1 : len(quoted)-1]
	m, wanted := meterOf(strings.ToValidUTF8(typed, " "))

	m.readExcerpts(stored, wanted)
	got := m.found
	m.found = wordOrder{}
	readExcerptsPlainly(m, stored, wanted)
	if got != m.found {
		t.Fatalf("%q has the order %+v in %q, want %+v", typed, got, value, m.found)
	}
	return got
}

func FuzzReadExcerpts_FindsWhatAPlainScanFinds(f *testing.F) {
	f.Add("go test", "Before the latest release goes out, and after it, run\n\t\"go test\" in each module.")
	f.Add("error handling in the code", "ERROR HANDLING is not in the code of this package, but in that of its callers")
	f.Add("новая книга", "Это очень старая книга, а это Новая книга того же автора.")
	f.Add("crème brûlée", strings.Repeat("crèmes, brûlées; ", 12)+"crème brûlée")
	f.Fuzz(func(t *testing.T, typed, value string) { checkExcerpts(t, typed, value) })
}

func FuzzNeedle_FindsWhatIndexFinds(f *testing.F) {
	f.Add([]byte("est"), []byte("the settings of these sets are the best ones, as the tests show"))
	f.Add([]byte("q"), []byte("a quiet night"))
	f.Add([]byte("ee"), []byte(strings.Repeat("ed", 40)+"ee"))
	f.Fuzz(func(t *testing.T, sought, s []byte) {
		if len(sought) == 0 {
			return
		}
		if got, want := needleOf(sought).indexIn(s), bytes.Index(s, sought); got != want {
			t.Errorf("%q is at %d of %q, want %d", sought, got, s, want)
		}
	})
}

// manual returns a text of about so many bytes, whose words resemble those of the searches in this file.
func manual(r *rand.Rand, size int) string {
	words := strings.Fields(`the the of a to is in and that go Go test tests TEST latest best goes error errors handle handling code
		codes file files package source it returns a value with this "string" for each set, or else. новая книга`)
	var b strings.Builder
	for b.Len() < size {
		b.WriteString(words[r.IntN(len(words))])
		b.WriteByte("          \n"[r.IntN(11)])
	}
	return b.String()
}

func TestReadExcerpts_FindsWhatAPlainScanFinds(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for _, typed := range []string{"go test", "error handling", "the source code file", "новая книга"} {
		orders := map[wordOrder]bool{}
		for range testenv.Cases(500) {
			orders[checkExcerpts(t, typed, manual(r, r.IntN(6000)))] = true
		}
		if len(orders) < 2 {
			t.Errorf("%q has only the orders %v", typed, orders)
		}
	}
}

// BenchmarkReadExcerpts measures an item of 30 KB that lacks the phrase, as most contenders do, so all of it is searched.
func BenchmarkReadExcerpts(b *testing.B) {
	attrs := entity.AppendString([]byte(`{"body":`), manual(rand.New(rand.NewPCG(1, 2)), 30_000))
	attrs = append(attrs, `,"title":"Manual"}`...)
	for _, typed := range []string{"unit test", "install the package", "the license", "старая книга"} {
		b.Run(typed, func(b *testing.B) {
			m, wanted := meterOf(typed)
			b.SetBytes(int64(len(attrs)))
			for b.Loop() {
				m.measure(attrs, wanted)
			}
		})
	}
}
