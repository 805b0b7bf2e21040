package postings

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// walked returns the terms that begin with prefix, in a walk that skips a branch at about every third of them.
func walked(t *testing.T, r source, prefix []byte, salt uint64) (terms []string) {
	must(t, r.Walk(prefix, func(term []byte, head func() (text.Head, error)) (skip int, _ bool, _ error) {
		h, err := head()
		terms = append(terms, fmt.Sprint(string(term), ":", h.Items))
		draw := occurrence(hashTerm(collection, term), uint32(salt), 0)
		if length := len(prefix) + 1 + int(draw>>8%4); draw%3 == 0 && length <= len(term) {
			skip = length
		}
		return skip, true, err
	}))
	return terms
}

// checkLookup checks that a loaded dictionary rules out term exactly if it has no record, and that its head is unaffected.
func checkLookup(t *testing.T, cached *Cached, plain *Reader, term []byte) {
	t.Helper()
	_, hasRecord, err := plain.view.Get(entity.AppendPostingKey(nil, collection, term))
	must(t, err)
	if lacks := cached.cache.lacksRecord(collection, term, cached.view.Revision()); lacks == hasRecord {
		t.Fatalf("lacksRecord(%q) = %t, want %t", term, lacks, !hasRecord)
	}

	got, err := cached.Head(term)
	must(t, err)
	want, err := plain.Head(term)
	must(t, err)
	if got.Items != want.Items || !slices.Equal(postingsOf(t, cached, term, got), postingsOf(t, plain, term, want)) {
		t.Fatalf("the head of %q is %+v, want %+v", term, got, want)
	}
}

// Once a dictionary is listed, commits keep it current, so no walk reads the store again while terms come and go.
func TestDictionary_FollowsTheCommits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, r := newShelf(t, 0), rand.New(rand.NewPCG(1, 2))
		prefix := text.AppendWordTerm(nil, "w")
		key := dictionaryKey{collection, string(prefix)}
		stored := map[string]bool{}
		change := func(terms int, merge bool) {
			var d text.Deltas
			for range terms {
				term := fmt.Appendf(slices.Clone(prefix), "%o", r.IntN(1500))
				write := d.Add
				if stored[string(term)] {
					write = d.Remove
				}
				write(term, text.Posting{Number: 1})
				stored[string(term)] = !stored[string(term)]
			}
			s.commit(&d, merge)
		}

		change(1000, false)
		for s.writer.Backlog() > BacklogNone {
			change(0, true)
		}
		_, cached := s.open()
		walked(t, cached, prefix, 0)
		synctest.Wait()
		first, _ := cached.cache.listed(key, cached.view.Revision())
		if first == nil {
			t.Fatal("no task has listed the terms")
		}

		for step := range uint64(60) {
			change(r.IntN(40), r.IntN(3) == 0)
			view, cached := s.open()
			plain, err := NewReader(view, collection)
			must(t, err)
			for _, from := range [][]byte{prefix, fmt.Appendf(slices.Clone(prefix), "%o", r.IntN(100))} {
				if got, want := walked(t, cached, from, step), walked(t, plain, from, step); !slices.Equal(got, want) {
					t.Fatalf("step %d: the walk from %q visits %q, want %q", step, from, got, want)
				}
			}
			for range 100 {
				checkLookup(t, cached, plain, fmt.Appendf(slices.Clone(prefix), "%o", r.IntN(1600)))
			}
			if now, _ := cached.cache.listed(key, view.Revision()); now != first {
				t.Fatalf("step %d: the first listing is no longer used", step)
			}
		}
	})
}

// A frequent word would otherwise be read from the store again after each new item that has it.
func TestCached_KeepsTheBlocksOfATermWhileItemsAreAdded(t *testing.T) {
	t.Parallel()
	s, term := newShelf(t, 0), text.AppendWordTerm(nil, "the")
	const items = 3*blockPostings + 1
	var d text.Deltas
	for number := range uint32(items) {
		d.Add(term, text.Posting{Number: number + 1})
	}
	s.commit(&d, false)
	s.commit(&d, true)

	for added := range 3 {
		_, cached := s.open()
		if inMemory := cached.Recall(kindBlocks, appendBlocksName(nil, term)) != nil; inMemory != (added > 0) {
			t.Errorf("after %d new items, the blocks are in memory: %t", added, inMemory)
		}
		l, err := cached.ListOf(term)
		if err != nil || l.Len() != items+added {
			t.Errorf("the list has %d items, want %d; error: %v", l.Len(), items+added, err)
		}
		d.Add(term, text.Posting{Number: uint32(items + added + 1)})
		s.commit(&d, true)
	}
}
