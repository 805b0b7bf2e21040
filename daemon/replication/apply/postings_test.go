package apply

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/testenv"
)

// settle indexes all items and merges all runs.
func (g *group) settle() {
	g.t.Helper()
	for some := true; some; {
		g.write(command.Index{Most: 256})
		view := g.store.NewView()
		defer view.Close() // also after a failure: closing the store waits for it
		backlog, err := postings.LargestBacklog(view)
		some = backlog > postings.BacklogNone || g.unindexed() > 0
		if err := errors.Join(err, view.Close()); err != nil {
			g.t.Fatalf("read the runs: %v", err)
		}
	}
}

// Runs are merged a part at a time. Whatever is written between two parts, and also after a restart, the postings are those of the
// items' terms.
func TestRuns_AreMergedInParts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	g := newGroup(t)
	g.numbered(t)
	parts := 0
	for step := range 60 {
		var records []command.Record
		for range 10 {
			var words strings.Builder
			for range 30 {
				fmt.Fprintf(&words, "w%d ", r.IntN(2000))
			}
			records = append(records, doc(fmt.Sprint(r.IntN(300)), fmt.Sprintf(`{"text":%q}`, words.String())))
		}
		g.write(append(records, command.Delete{ID: fmt.Sprint(r.IntN(300))})...)
		if step%3 == 2 {
			g.write(command.Index{Most: 1000})
		}
		record, some, _ := g.store.Get(entity.AppendRunKey(nil, 1, 0))
		if m, err := entity.DecodeMerging(record); some && err == nil && m.Last > 0 {
			parts++
		}
		if err := g.scrub(); err != nil {
			t.Fatalf("after step %d: %v", step, err)
		}
		if step%7 == 6 {
			g.close()
			g.open()
		}
	}
	if parts < 20 {
		t.Errorf("runs were partly merged after %d steps only", parts)
	}
	g.settle()
	if err := g.scrub(); err != nil {
		t.Error(err)
	}
	g.close()
}

// The first version had no runs, and blocks of 128 postings; new postings were appended to records. Such a state is opened as it is.
func TestPostings_OfTheFirstVersion(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.numbered(t)
	const items = 700
	attrs := func(i int) string { return fmt.Sprintf(`{"text":"common w%d v%d"}`, i%7, i%300) }
	for i := range items {
		g.write(doc(fmt.Sprint(i), attrs(i)))
	}
	lists := map[string][]text.Posting{}
	view := g.store.NewView()
	it := view.Iter(entity.AppendTermsKey(nil, 1, 0), entity.AppendTermsKey(nil, 2, 0))
	for ok := it.First(); ok; ok = it.Next() {
		terms, err := text.DecodeTerms(nil, it.Value())
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range terms {
			lists[string(x.Text)] = append(lists[string(x.Text)], text.Posting{Number: entity.NumberIn(it.Key()), Weight: x.Weight})
		}
	}
	if err := errors.Join(it.Close(), view.Close()); err != nil || len(lists) < 300 {
		t.Fatalf("%d terms, %v", len(lists), err)
	}
	b := g.store.NewBatch()
	b.DeleteRange(entity.PostingsBounds())
	for term, list := range lists {
		h := text.Head{Items: uint32(len(list))}
		for ; len(list) > 128; list = list[128:] {
			h.Upto = list[127].Number
			b.Set(entity.AppendOlderKey(nil, 1, term, h.Upto), text.AppendPostings(nil, list[:128]))
		}
		half := len(list) / 2
		h.Items, h.Newest = h.Items-uint32(len(list)-half), text.AppendPostings(nil, list[:half])
		b.Set(entity.AppendPostingKey(nil, 1, term), h.Append(nil))
		for _, p := range list[half:] {
			b.Append(entity.AppendPostingKey(nil, 1, term), text.AppendAdded(nil, []text.Posting{p}))
		}
	}
	gone := text.AppendWordTerm(nil, "gone")
	b.Set(entity.AppendPostingKey(nil, 1, gone), text.Head{Upto: 200}.Append(nil)) // all its items were deleted
	b.Set(entity.AppendOlderKey(nil, 1, gone, 200), nil)
	if err := errors.Join(b.Commit(g.store.Position()), b.Close()); err != nil {
		t.Fatal(err)
	}
	g.close()
	g.open()
	defer g.close()
	for step := range 4 {
		if err := g.scrub(); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		var all []command.Record
		for i := step; i < items; i += 5 {
			all = append(all, doc(fmt.Sprint(i), attrs(i+step)), command.Delete{ID: fmt.Sprint(i + 1)}, doc(fmt.Sprint("new", i), `{"text":"common gone"}`))
		}
		g.write(all...)
		g.settle()
	}
}

// What an index needs for an item is bounded by the item, whatever its attributes are called. A term that no item has leaves nothing.
func TestPostings_TakeNoMoreThanTheirItems(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.numbered(t)
	size := func(bounds func() (lower, upper []byte)) (bytes int) {
		view := g.store.NewView()
		defer view.Close()
		it := view.Iter(bounds())
		for ok := it.First(); ok; ok = it.Next() {
			bytes += len(it.Key()) + len(it.Value())
		}
		if err := it.Close(); err != nil {
			t.Fatal(err)
		}
		return bytes
	}
	var values strings.Builder
	for i := range 5_000 {
		fmt.Fprintf(&values, ",%d", i)
	}
	g.write(doc("long", fmt.Sprintf(`{%q:[%s]}`, strings.Repeat("x", 32<<10), values.String()[1:])))
	if n := size(entity.PostingsBounds); n > 1<<10 {
		t.Errorf("the postings of an attribute with a long name have %d bytes", n)
	}
	const items = 1500 // more than a record has
	for _, cuts := range []int{1, 5} {
		for part := range cuts {
			var all []command.Record
			for i := part; i < items; i += cuts {
				all = append(all, doc(fmt.Sprint(i), `{"title":"common"}`))
			}
			g.write(all...)
			g.settle()
		}
		all := []command.Record{command.Delete{ID: "long"}}
		for i := range items {
			all = append(all, command.Delete{ID: fmt.Sprint(i)})
		}
		g.write(all...)
		g.settle()
		if n := size(entity.PostingsBounds); n > 64 { // what has been merged
			t.Errorf("%d bytes are left without items", n)
		}
	}
}

// Long lists of postings have exactly the items with their terms, although items change, are deleted, and are indexed later than
// newer ones.
func TestPostings_OfManyItems(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 0))
			g := newGroup(t)
			g.m.allowance = allowance{100, entryBytes}
			defer g.close()
			g.numbered(t)
			words, next := map[string]string{}, 0
			for range 40 {
				var records []command.Record
				for range 1 + r.IntN(200) {
					id := fmt.Sprint(next)
					if next++; r.IntN(3) == 0 { // or an earlier one again
						id = fmt.Sprint(r.IntN(next))
						next--
					}
					if r.IntN(8) == 0 {
						delete(words, id)
						records = append(records, command.Delete{ID: id})
						continue
					}
					words[id] = []string{"a", "a b", "a a b", "a c"}[r.IntN(4)]
					records = append(records, doc(id, fmt.Sprintf(`{"text":%q}`, words[id])))
				}
				g.write(records...)
				if r.IntN(2) == 0 {
					g.write(command.Index{Most: 150})
				}
			}
			g.settle()
			want := map[string]int{}
			for _, text := range words {
				for _, w := range []string{"a", "b", "c"} {
					if slices.Contains([]byte(text), w[0]) {
						want[w]++
					}
				}
			}
			view := g.store.NewView()
			defer view.Close()
			got := map[string]int{}
			for w := range want {
				record, _, err := view.Get(entity.AppendPostingKey(nil, 1, text.AppendWordTerm(nil, w)))
				if err != nil {
					t.Fatal(err)
				}
				h, err := text.DecodeHead(record)
				if err != nil {
					t.Fatal(err)
				}
				got[w] = int(h.Items)
			}
			if !maps.Equal(got, want) || want["a"] < 1000 {
				t.Errorf("terms are in %v items, want %v", got, want)
			}
			if err := g.scrub(); err != nil { // compares the postings with the terms of each item
				t.Error(err)
			}
		})
	}
}
