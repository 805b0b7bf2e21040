package columns

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/testenv"
)

func newItems(prefix string, count int) (records []command.Record) {
	for i := range count {
		records = append(records, command.Item{ID: fmt.Sprint(prefix, i), Attrs: []byte(`{"price":1}`)})
	}
	return records
}

// withPending returns a group with more items than one entry indexes.
func withPending(t *testing.T) *group {
	g := loaded(t, 0, 0)
	g.write(newItems("i", 3000)...)
	return g
}

func TestCommit_NotesAWriteOnceHoweverManyAttributesWereRead(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := withPending(t)
	for i := range 500 {
		a := g.columns(g.view()).Attribute(fmt.Sprint("seen.u", i))
		a.Bounds(0)
		a.Outdated()
	}

	records := newItems("new", 3000)
	g.write(records...)

	c := g.columns(g.view())
	edits := 0
	for _, trackers := range []map[string]*tracker{c.cache.tableTrackers, c.cache.boundsTrackers} {
		for _, x := range trackers {
			edits += len(x.edits)
		}
	}
	if edits == 0 || edits > len(records) {
		t.Errorf("a write of %d items is noted %d times", len(records), edits)
	}
	if got, want := c.Attribute("seen.u7").Outdated().Len(), int(c.Index().Pending); got != want {
		t.Errorf("%d items are outdated, want %d", got, want)
	}
	checkBudget(t, g.budget, g.view())
}

// A reader that comes after the tracker has dropped the edits since its summary must read the keys again.
func TestOutdated_OfARarelyReadColumnOutlastsTheEdits(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := withPending(t)
	g.columns(g.view()).Attribute("rarely").Outdated()
	for round := range 12 {
		g.write(newItems(fmt.Sprint(round, "-"), 4000)...)
		g.columns(g.view()).Attribute("often").Outdated()
	}

	c := g.columns(g.view())
	for _, path := range []string{"rarely", "often"} {
		if got, want := c.Attribute(path).Outdated().Len(), int(c.Index().Pending); got != want {
			t.Errorf("%d items are outdated in %q, want %d", got, path, want)
		}
	}
}
