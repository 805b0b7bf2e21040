package postings

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/testenv"
)

const collection entity.CollectionID = 1

// shelf is a store with the postings of one collection.
type shelf struct {
	t      *testing.T
	store  *state.Store
	writer *Writer
	budget *memory.Budget
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newShelf(t *testing.T, budget int64) *shelf {
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state", Budget: memory.NewBudget(budget)}
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	must(t, state.Create(opts, pos, func(*state.Batch) error { return nil }))
	store, err := state.Open(opts)
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return &shelf{t, store, NewWriter(collection), opts.Budget}
}

// commit writes a run with d, unless it is empty, and merges a part of the earlier runs if merge is set.
func (s *shelf) commit(d *text.Deltas, merge bool) {
	b := s.store.NewBatch()
	if merge {
		must(s.t, s.writer.Merge(s.store, b, BacklogSmall))
	}
	if d.Len() > 0 {
		must(s.t, s.writer.Append(b, d))
	}
	pos := s.store.Position()
	pos.Applied.Index++
	must(s.t, b.Commit(pos))
}

func (s *shelf) open() (*state.View, *Cached) {
	view := s.store.NewView()
	s.t.Cleanup(func() { must(s.t, view.Close()) })
	cached, err := NewCached(view, collection)
	must(s.t, err)
	return view, cached
}

// usedBytes returns the memory of the entries of c, and what the budget has counted for them.
func (s *shelf) usedBytes(c *cache) (used, counted int64) {
	c.account.Lock()
	defer c.account.Unlock()
	for _, e := range c.entries {
		used += e.Bytes()
	}
	for _, e := range c.runs {
		used += e.Bytes()
	}
	for _, d := range c.dictionaries {
		used += d.entry.Bytes()
	}
	return used, s.budget.Usage()[memory.Postings].Bytes
}

type source interface {
	Head([]byte) (text.Head, error)
	Walk([]byte, func([]byte, func() (text.Head, error)) (int, bool, error)) error
}

func postingsOf(t *testing.T, r source, term []byte, h text.Head) (all []text.Posting) {
	if cached, ok := r.(*Cached); ok {
		l, err := cached.List(term, h)
		must(t, err)
		l.Each(nil, func(number uint32, w text.Weight) { all = append(all, text.Posting{Number: number, Weight: w}) })
		return all
	}

	must(t, r.(*Reader).Each(term, h, func(b []byte) (err error) {
		all, err = text.DecodePostings(all, b)
		return err
	}))
	return all
}

// describe returns the postings of a term, and a walk that skips terms with "c" as their second letter.
func describe(t *testing.T, r source, term []byte) string {
	h, err := r.Head(term)
	must(t, err)
	all := postingsOf(t, r, term, h)
	text.SortPostings(all)
	out := fmt.Appendf(nil, "%d %x", h.Items, text.AppendPostings(nil, all))
	must(t, r.Walk(term[:2], func(term []byte, head func() (text.Head, error)) (skip int, _ bool, _ error) {
		h, err := head()
		out = fmt.Appendf(out, " %s:%d", term[1:], h.Items)
		if len(term) > 2 && term[2] == 'c' {
			skip = 3
		}
		return skip, true, err
	}))
	return string(out)
}

// Views of several ages read in turns, while postings are added, removed and merged.
func TestCached_AnswersAsAReader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, budget := range []int64{1, 100 << 10, 64 << 20} {
		s, r := newShelf(t, budget), rand.New(rand.NewPCG(1, uint64(budget)))
		anyTerm := func() []byte {
			term := text.AppendWordTerm(nil, "")
			for range []int{1, 1, 1, 1, 1, 2, 3, 5}[r.IntN(8)] {
				term = append(term, "abc"[r.IntN(3)])
			}
			return term
		}
		has, number := map[string][]text.Posting{}, uint32(0)
		var views []*state.View
		for step := range 50 {
			var d text.Deltas
			if term := anyTerm(); step%3 == 0 { // a part of its postings, or all
				keep := r.IntN(2) * len(has[string(term)]) / 2
				for _, p := range has[string(term)][keep:] {
					d.Remove(term, p)
				}
				has[string(term)] = has[string(term)][:keep]
			}
			for range []int{0, 0, 1, 2, 700}[r.IntN(5)] {
				number++
				term, p := anyTerm(), text.Posting{Number: number, Weight: text.Weight(r.IntN(256))}
				has[string(term)] = append(has[string(term)], p)
				d.Add(term, p)
			}
			s.commit(&d, r.IntN(2) == 0)
			view, cached := s.open()
			views = append(views[max(len(views)-3, 0):], view)
			for range 8 {
				view, term := views[max(r.IntN(len(views)), r.IntN(len(views)))], anyTerm()
				plain, err := NewReader(view, collection)
				must(t, err)
				cached, err := NewCached(view, collection)
				must(t, err)
				if got, want := describe(t, cached, term), describe(t, plain, term); got != want {
					t.Fatalf("budget %d, step %d, term %q:\n%s\nwant\n%s", budget, step, term, got, want)
				}
			}
			if used, counted := s.usedBytes(cached.cache); used != counted || used > budget/2 {
				t.Fatalf("the entries take %d bytes and count %d, of at most %d", used, counted, budget/2)
			}
		}
	}
}

func TestRemember_ComputesAgainOnlyIfItsTermsChange(t *testing.T) {
	t.Parallel()
	s := newShelf(t, 0)
	var computed []string
	for i, term := range []string{"star", "", "moon", "st", "stars", ""} {
		var d text.Deltas
		if term != "" {
			d.Add([]byte(term), text.Posting{Number: uint32(i + 1)})
		}
		s.commit(&d, false)
		_, cached := s.open()
		_, err := Remember(cached, "test", []byte("sta"), func() (int, int, error) {
			computed = append(computed, term)
			return 0, 0, nil
		})
		must(t, err)
	}
	if want := []string{"star", "stars"}; !slices.Equal(computed, want) {
		t.Errorf("computed after %q, want %q", computed, want)
	}
}

func TestCached_EndsWithItsView(t *testing.T) {
	t.Parallel()
	view, cached := newShelf(t, 0).open()
	_, err := cached.Head([]byte("term"))
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	view.Until(ctx)
	if _, err := cached.Head([]byte("term")); !errors.Is(err, context.Canceled) {
		t.Errorf("a head from memory after the end: %v", err)
	}
}
