package member

import (
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestRoleFacts(t *testing.T) {
	t.Parallel()
	name := func(id ident.MemberID) string { return map[ident.MemberID]string{1: "a", 2: "b"}[id] }
	for _, c := range []struct {
		name     string
		was, now consensus.Role
		want     []journal.Fact
	}{
		{"the first word after the start", consensus.Role{}, consensus.Role{Term: 5}, nil},
		{"first contact with a leader", consensus.Role{Term: 5}, consensus.Role{Term: 5, Leader: 2},
			[]journal.Fact{journal.LeaderElected{Term: 5, ID: 2, Name: "b", Earlier: true}}},
		{"a leader steps down", consensus.Role{Term: 5, Leader: 1, State: raft.StateLeader}, consensus.Role{Term: 5},
			[]journal.Fact{journal.LeaderLost{Term: 5, ID: 1, Name: "a", Own: true}, journal.StateChanged{Term: 5, State: "follower", Was: "leader"}}},
		{"a successor asks for votes", consensus.Role{Term: 5, Leader: 2}, consensus.Role{Term: 6},
			[]journal.Fact{journal.LeaderLost{Term: 5, ID: 2, Name: "b", Superseded: true}, journal.TermRaised{Term: 6, Was: 5}}},
		{"the same again", consensus.Role{Term: 5, Leader: 2}, consensus.Role{Term: 5, Leader: 2}, nil},
		{"it is missed", consensus.Role{Term: 5, Leader: 2}, consensus.Role{Term: 5, State: raft.StatePreCandidate},
			[]journal.Fact{journal.LeaderLost{Term: 5, ID: 2, Name: "b"}}},
		{"and stood for", consensus.Role{Term: 5, State: raft.StatePreCandidate}, consensus.Role{Term: 6, State: raft.StateCandidate},
			[]journal.Fact{journal.TermRaised{Term: 6, Was: 5}, journal.StateChanged{Term: 6, State: "candidate", Was: "follower"}}},
		{"and won", consensus.Role{Term: 6, State: raft.StateCandidate}, consensus.Role{Term: 6, Leader: 1, State: raft.StateLeader},
			[]journal.Fact{journal.StateChanged{Term: 6, State: "leader", Was: "candidate"}, journal.LeaderElected{Term: 6, ID: 1, Name: "a"}}},
		{"another leads a later term", consensus.Role{Term: 6, Leader: 1, State: raft.StateLeader}, consensus.Role{Term: 7, Leader: 3},
			[]journal.Fact{journal.StateChanged{Term: 7, State: "follower", Was: "leader"}, journal.LeaderElected{Term: 7, ID: 3}}},
		{"the same leads a later term", consensus.Role{Term: 6, Leader: 2}, consensus.Role{Term: 8, Leader: 2},
			[]journal.Fact{journal.LeaderElected{Term: 8, ID: 2, Name: "b"}}},
	} {
		var seen roles
		seen.next(c.was, api.Succession{}, name)
		if got := seen.next(c.now, api.Succession{}, name); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s:\n%v\nwant\n%v", c.name, got, c.want)
		}
	}
}

// The member tries to reach a peer forever, but only changes are recorded.
func TestRecord_OnlyWhatChanged(t *testing.T) {
	t.Parallel()
	m := initialized(t, vfs.NewMem())
	to := m.opts.Journal
	roster := membership.Roster{Version: 1, Members: []membership.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}}}
	var recorded rosters
	recorded.record(to, roster, 0)
	recorded.record(to, roster, 0)
	m.AddressBook.mu.roster = roster
	up := peer.PeerStatus{Peer: peer.Peer{ID: 2, Addr: "b:9600"}, Connected: true}
	down := peer.PeerStatus{Peer: up.Peer, Failure: peer.FailureRefused, Detail: "connection refused"}
	for _, s := range []peer.PeerStatus{down, up, up, down, down} {
		m.handler.PeerChanged(s)
	}
	events, err := to.After(journal.ID{Boot: 1}, 100)
	if err != nil {
		t.Fatal(err)
	}
	var got []journal.Fact
	for _, e := range events {
		got = append(got, e.Fact)
	}
	want := []journal.Fact{
		journal.RosterApplied{Version: 1, Members: []string{"a", "b"}, NonVoters: []string{}},
		journal.PeerConnected{ID: 2, Name: "b", Addr: "b:9600"},
		journal.PeerLost{ID: 2, Name: "b", Addr: "b:9600", Failure: "refused", Detail: "connection refused"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("recorded\n%v\nwant\n%v", got, want)
	}
}

func TestRecord_NothingWhenASnapshotGoesBack(t *testing.T) {
	t.Parallel()
	members := []membership.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}}
	to := journal.New(journal.Options{})

	var recorded rosters
	for _, version := range []uint64{1, 2, 1, 2, 1, 3} {
		recorded.record(to, membership.Roster{Version: version, Members: members[:version]}, 0)
	}

	var got []string
	for _, e := range to.All() {
		if e.Fact.Kind() != journal.KindRosterApplied {
			got = append(got, e.Fact.Text())
		}
	}
	if want := []string{"b joined as member 2", "c joined as member 3"}; len(to.All()) != 5 || !reflect.DeepEqual(got, want) {
		t.Errorf("of %d events, the changes are %q, want %q", len(to.All()), got, want)
	}
}
