package transfer

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestLedger_FindsLostAndDoubleSignals(t *testing.T) {
	t.Parallel()
	signal := func(key string) api.Change {
		return api.Change{Kind: api.KindSignal, Collection: "films", Item: "a", KeyHash: key}
	}
	receipt := func(collection, key string) api.Change {
		return factLine(collection, api.Applied{Key: &api.AppliedKey{Hash: key}})
	}
	totals := api.Change{Kind: api.KindTotals, Collection: "films", Item: "a"}
	deletion := api.Change{Kind: api.KindDelete, Collection: "films", Item: "a"}
	mergeNote := func(mark string) api.Change {
		return factLine("films", api.Applied{Source: &api.AppliedSource{Name: mergeSource, SourcePosition: api.SourcePosition{Mark: mark}}})
	}

	for name, c := range map[string]struct {
		log   []api.Change
		lost  []uint64
		twice uint64
	}{
		"before and after the totals":  {log: []api.Change{signal("k"), signal(""), totals, signal("l")}, lost: []uint64{1, 2}},
		"the totals include it":        {log: []api.Change{signal("k"), signal("l"), totals, receipt("films", "k")}, lost: []uint64{2}},
		"between totals and receipt":   {log: []api.Change{totals, signal("k"), receipt("films", "k")}, twice: 1},
		"another collection's receipt": {log: []api.Change{signal("k"), totals, receipt("books", "k")}, lost: []uint64{1}},
		"another collection's totals":  {log: []api.Change{signal("k"), {Kind: api.KindTotals, Collection: "books", Item: "a"}}},
		"before and during a merge":    {log: []api.Change{signal("k"), mergeNote("7"), signal("l"), totals, mergeNote("")}, lost: []uint64{2}},
		"the item was deleted":         {log: []api.Change{signal("k"), deletion, signal("l"), totals}, lost: []uint64{2}},
		"the collection was deleted":   {log: []api.Change{signal("k"), {Kind: api.KindDeleteCollection, Collection: "films"}, totals}},
	} {
		l := newLedger(true)
		for _, change := range c.log {
			l.add(change)
		}

		signals, twice := l.balance()
		var lost []uint64
		for _, s := range signals {
			lost = append(lost, s.number)
		}
		if !slices.Equal(lost, c.lost) || twice != c.twice {
			t.Errorf("%s: the signals %v are lost and %d count twice, want %v and %d", name, lost, twice, c.lost, c.twice)
		}
	}
}
