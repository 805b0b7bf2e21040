package lifecycle

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/tracker"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// If raft waits for a peer and no transfer to it is in progress, the peer is notified again within a few rounds: the
// first notice may have been lost.
func TestWaits_Round(t *testing.T) {
	const rounds = 9
	waiting := consensus.Progress{ID: 2, State: tracker.StateSnapshot, Active: true}
	away, follows := waiting, waiting
	away.Active, follows.State = false, tracker.StateReplicate
	for name, c := range map[string]struct {
		peer   consensus.Progress
		served bool
		want   []int // rounds in which it is notified again
	}{
		"notice lost":    {waiting, false, []int{3, 6, 9}},
		"fetches":        {waiting, true, nil},
		"does not speak": {away, false, nil},
		"follows":        {follows, false, nil},
	} {
		var w waits
		w.add([]ident.MemberID{2})
		var got []int
		for round := 1; round <= rounds; round++ {
			if len(w.round([]consensus.Progress{c.peer}, func(ident.MemberID) bool { return c.served })) > 0 {
				got = append(got, round)
				w.add([]ident.MemberID{2}) // raft tries it, and it is behind as before
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: notified again in rounds %v, want %v", name, got, c.want)
		}
	}
}

// After a failed attempt at a reseed, the maintainer waits for the next beat, even if members send reports. An event that
// may change the outcome starts the next attempt at once.
func TestMaintainer_WaitsAfterAReseedThatFailed(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	k := l.Maintainer
	for _, step := range []struct {
		what    string
		happens func()
		want    bool
	}{
		{"nothing yet", func() {}, true},
		{"a report", func() { l.Digested(2, nil) }, true},
		{"a failure", func() { k.reseeder.failed = true }, false},
		{"a report after it", func() { l.Digested(2, nil) }, false},
		{"a check after it", func() { k.checked(nil) }, false},
		{"a message that asks for one", func() { k.reseeder.ask(consensus.Reseed{}) }, true},
		{"nothing since", func() {}, false},
		{"a quarantine", func() { l.Quarantine(l.Sound(), CauseDivergent, "it differs", nil) }, true},
		{"a refusal", func() { l.Refused(2, &peer.Refusal{Reason: peer.ReasonAmnesia}) }, true},
		{"nothing again", func() {}, false},
		{"success", func() { k.reseeder.failed = false }, true},
	} {
		step.happens()
		if got := k.reseeder.due(); got != step.want {
			t.Errorf("%s: tries %t, want %t", step.what, got, step.want)
		}
	}
}
