//go:build full || soak

package expect

import (
	"maps"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

var view = Row{Collection: "films", Kind: api.KindSignal, Item: "heat"}

func write(l *Ledger, queuedOn string, outcome Outcome) {
	l.BeginWrite(Write{Row: view, QueuedOn: queuedOn})(outcome, 7)
}

func remove(l *Ledger, erases bool, outcome Outcome) {
	l.BeginDeletion(Deletion{Matches: OfCollection("films"), Erases: erases})(outcome)
}

func TestLedger_JudgesARowByItsHistory(t *testing.T) {
	const fine Problem = ""
	for name, test := range map[string]struct {
		history []func(*Ledger)
		want    [3]Problem // if the cluster has the row 0, 1 and 2 times
	}{
		"never written":           {nil, [3]Problem{fine, Invented, Invented}},
		"acknowledged":            {steps(written(Done)), [3]Problem{Lost, fine, Duplicated}},
		"unknown":                 {steps(written(Unknown)), [3]Problem{fine, fine, Duplicated}},
		"refused":                 {steps(written(Refused)), [3]Problem{fine, Denied, Denied}},
		"deleted":                 {steps(written(Done), deleted(Done)), [3]Problem{fine, NotDeleted, NotDeleted}},
		"perhaps deleted":         {steps(written(Done), deleted(Unknown)), [3]Problem{fine, fine, Duplicated}},
		"deletion refused":        {steps(written(Done), deleted(Refused)), [3]Problem{Denied, fine, Duplicated}},
		"written after deletion":  {steps(deleted(Done), written(Done)), [3]Problem{Lost, fine, Duplicated}},
		"unknown, then deleted":   {steps(written(Unknown), deleted(Done)), [3]Problem{fine, fine, Duplicated}},
		"queued, then deleted":    {steps(queued, deleted(Done)), [3]Problem{fine, fine, Duplicated}},
		"queued, then erased":     {steps(queued, erased), [3]Problem{fine, NotErased, NotErased}},
		"during a deletion":       {steps(writtenDuringDeletion), [3]Problem{fine, fine, Duplicated}},
		"kept by a recovery":      {steps(written(Done), cutLog(7)), [3]Problem{Lost, fine, Duplicated}},
		"given up by a recovery":  {steps(written(Done), cutLog(6)), [3]Problem{fine, fine, Duplicated}},
		"settled, then recovered": {steps(settled, cutLog(6)), [3]Problem{Lost, fine, Duplicated}},
		"deleted, then recovered": {steps(settled, deleted(Done), cutLog(6)), [3]Problem{fine, fine, Duplicated}},
	} {
		var l Ledger
		for _, step := range test.history {
			step(&l)
		}

		var got [3]Problem
		for count, rows := range []Rows{{}, {view: 1}, {view: 2}} {
			for _, d := range l.Check(rows) {
				got[count] = d.Problem
			}
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func steps(all ...func(*Ledger)) []func(*Ledger) { return all }
func written(o Outcome) func(*Ledger)            { return func(l *Ledger) { write(l, "", o) } }
func deleted(o Outcome) func(*Ledger)            { return func(l *Ledger) { remove(l, false, o) } }
func cutLog(last uint64) func(*Ledger)           { return func(l *Ledger) { l.CutLog(last) } }
func queued(l *Ledger)                           { write(l, "m1", Done) }
func erased(l *Ledger)                           { remove(l, true, Done) }
func settled(l *Ledger)                          { l.Settle(Rows{view: 1}) }

func writtenDuringDeletion(l *Ledger) {
	end := l.BeginDeletion(Deletion{Matches: OfCollection("films")})
	write(l, "", Done)
	end(Done)
}

func TestReplica_CountsASignalOnceIfTheSnapshotHasIt(t *testing.T) {
	var r Replica
	for _, c := range []api.Change{
		{Kind: api.KindItem, Collection: "films", Item: "before the snapshot"},
		{Kind: api.KindSnapshot, Phase: "begin"},
		{Kind: api.KindTotals, Collection: "films", Item: "heat", Totals: map[string]api.Total{"view": {Count: 3}}, AsOf: 14},
		{Kind: api.KindHardNeg, Collection: "films", Item: "heat", User: "ada", Op: "hide"},
		{Kind: api.KindSignal, Collection: "films", Item: "heat", ID: "2e55bcfc-14-0"},
		{Kind: api.KindSignal, Collection: "films", Item: "heat", ID: "2e55bcfc-15"},
		{Kind: api.KindDeleteUser, Collection: "films", User: "ada"},
	} {
		r.Apply(c)
	}

	if got, want := r.Rows(), (Rows{view: 4}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
