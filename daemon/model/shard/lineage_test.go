package shard_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

func TestLineage_ContinuesEachHistoryUpToItsOwnFork(t *testing.T) {
	t.Parallel()
	first, second := ident.History{Epoch: 1, Nonce: 7}, ident.History{Epoch: 2, Nonce: 8}
	l := shard.Lineage{
		Terms: []ident.EntryID{{Term: 2, Index: 10}, {Term: 3, Index: 21}, {Term: 4, Index: 41}},
		Forks: []shard.Fork{{Index: 20, Next: first}, {Index: 40, Next: second}},
	}

	for name, c := range map[string]struct {
		history ident.History
		last    ident.EntryID
		want    bool
	}{
		"at the first fork":              {last: ident.EntryID{Term: 2, Index: 20}, want: true},
		"before the logs":                {last: ident.EntryID{Term: 2, Index: 9}},
		"overwritten":                    {last: ident.EntryID{Term: 3, Index: 20}},
		"lost, with the recovery's term": {last: ident.EntryID{Term: 3, Index: 21}},
		"between the recoveries":         {history: first, last: ident.EntryID{Term: 3, Index: 40}, want: true},
		"beyond the second fork":         {history: first, last: ident.EntryID{Term: 4, Index: 41}},
		"an abandoned recovery":          {history: ident.History{Epoch: 1, Nonce: 9}, last: ident.EntryID{Term: 3, Index: 30}},
	} {
		if got := l.Continues(c.history, c.last); got != c.want {
			t.Errorf("%s: Continues = %t, want %t", name, got, c.want)
		}
	}
}
