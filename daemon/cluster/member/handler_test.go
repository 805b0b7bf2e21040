package member

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// initialized returns a member of a cluster of two whose replica is not open.
func initialized(t *testing.T, fs vfs.FS) *Member {
	t.Helper()
	dir, err := datadir.Open(datadir.Options{Path: "data", Name: "a", FS: fs, Rand: strings.NewReader(strings.Repeat("a", 64))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	if err := dir.Admit(ident.ClusterID{7}, 1, []byte("genesis")); err != nil {
		t.Fatal(err)
	}
	m := New(Options{Dir: dir, FS: fs, Connect: func(*Member) Network { return silence{} }, Name: "a", Now: testNow, Journal: journal.New(journal.Options{Boot: dir.Member().BootEpoch, Now: testNow})})
	m.AddressBook.mu.roster = membership.Roster{Version: 1, NextID: 3, Members: []membership.Member{
		{ID: 1, Name: "a", Incarnation: dir.Member().Incarnation, Role: membership.RoleVoter},
		{ID: 2, Name: "b", Incarnation: ident.Incarnation{2}, Role: membership.RoleVoter},
	}}
	m.AddressBook.mu.applied = m.AddressBook.mu.roster
	return m
}

// greets is the hello of the other member.
func greets(boot, life uint64, groups ...peer.GroupPosition) peer.Hello {
	return peer.Hello{Cluster: ident.ClusterID{7}, Member: 2, Incarnation: ident.Incarnation{2}, Name: "b", BootEpoch: boot, Life: life, RosterVersion: 1, Groups: groups,
		Capabilities: ident.Supported}
}

func at(term, entry, index uint64) peer.GroupPosition {
	return peer.GroupPosition{Term: term, LastDurable: ident.EntryID{Term: entry, Index: index}}
}

func says(typ pb.MessageType, term, index uint64, reject bool) *pb.Message {
	return &pb.Message{Type: typ.Enum(), From: proto.Uint64(2), To: proto.Uint64(1), Term: proto.Uint64(term), Index: proto.Uint64(index), Reject: proto.Bool(reject)}
}

func TestHello_RefusesAnotherIncarnation(t *testing.T) {
	t.Parallel()
	m := initialized(t, vfs.NewMem())
	h := greets(1, 1)
	h.Incarnation = ident.Incarnation{3}
	_, refusal := m.handler.Hello(h)
	if refusal == nil || refusal.Reason != peer.ReasonIncarnationChanged {
		t.Fatalf("Hello of another disk = %v, want %s", refusal, peer.ReasonIncarnationChanged)
	}
	if _, refusal = m.handler.Hello(greets(1, 1)); refusal != nil {
		t.Fatalf("Hello = %v", refusal)
	}
}

// After a recovery of the cluster, a disk that was given up is refused. A kept one is accepted even if it has not
// received the recovery yet, and its members accept the survivor.
func TestHello_RefusesAFormerHistory(t *testing.T) {
	t.Parallel()
	one, other := ident.History{Epoch: 1, Nonce: 11}, ident.History{Epoch: 1, Nonce: 12}
	for _, tc := range []struct {
		name         string
		ours, theirs ident.History
		member       ident.MemberID
		want         string
	}{
		{"the same life", one, one, 2, ""},
		{"kept, and behind", one, ident.History{}, 2, ""},
		{"given up", one, ident.History{}, 3, peer.ReasonFormerHistory},
		{"given up, since recovered separately", one, other, 3, peer.ReasonOtherHistory},
		{"kept, but recovered separately", one, other, 2, peer.ReasonOtherHistory},
		{"a survivor, to one that has to learn", ident.History{}, one, 2, ""},
		{"recovered once more than this one", one, ident.History{Epoch: 2, Nonce: 5}, 2, ""},
	} {
		m := initialized(t, vfs.NewMem())
		m.AddressBook.mu.roster.History, m.AddressBook.mu.roster.NextID = tc.ours, 4
		h := greets(1, 1)
		h.Member, h.History = tc.member, tc.theirs
		got := ""
		if _, refusal := m.handler.Hello(h); refusal != nil {
			got = refusal.Reason
		}
		if got != tc.want {
			t.Errorf("%s: Hello = %q, want %q", tc.name, got, tc.want)
		}
		events, err := m.opts.Journal.After(journal.ID{Boot: m.opts.Dir.Member().BootEpoch}, 100)
		refused := slices.ContainsFunc(events, func(e journal.Event) bool { return e.Fact.Kind() == journal.KindPeerRefused })
		if err != nil || refused != (tc.want != "") {
			t.Errorf("%s: recorded a refusal: %t, %v", tc.name, refused, err)
		}
	}
}

// What a peer acknowledged by its messages and reports is compared with its handshake, also after a restart.
func TestHello_RefusesARollback(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	m := initialized(t, fs)
	if _, refusal := m.handler.Hello(greets(3, 33, at(5, 4, 20))); refusal != nil {
		t.Fatalf("Hello = %v", refusal)
	}
	m.handler.Deliver(2, 0, []*pb.Message{
		says(pb.MsgAppResp, 5, 30, false),
		says(pb.MsgAppResp, 5, 90, true), // a refusal acknowledges nothing
		says(pb.MsgPreVote, 9, 0, false), // commits the sender to nothing
	})
	m.handler.Durable(2, []peer.GroupPosition{at(5, 5, 31)})
	refused := func(m *Member) {
		t.Helper()
		for _, tc := range []struct {
			hello peer.Hello
			says  string
		}{
			{greets(2, 44, at(5, 5, 31)), "boot 2 of its directory, but boot 3 was here"},
			{greets(3, 44, at(5, 5, 31)), "boot 3 of its directory was another process"},
			{greets(4, 44, at(4, 4, 31)), "its disk is in term 4, but it has sent messages in term 5"},
			{greets(4, 44, at(5, 5, 30)), "ends at index 30, but in this term (5) it has acknowledged index 31"},
		} {
			if _, refusal := m.handler.Hello(tc.hello); refusal == nil || refusal.Reason != peer.ReasonAmnesia || !strings.Contains(refusal.Detail, tc.says) {
				t.Errorf("Hello(%+v) = %v, want %s: %s", tc.hello, refusal, peer.ReasonAmnesia, tc.says)
			}
		}
	}
	refused(m)
	events, err := m.opts.Journal.After(journal.ID{Boot: m.opts.Dir.Member().BootEpoch}, 100)
	if err != nil {
		t.Fatal(err)
	}
	refusals := slices.DeleteFunc(events, func(e journal.Event) bool { return e.Fact.Kind() != journal.KindPeerRefused })
	if len(refusals) != 1 { // of one process, however often it asks
		t.Errorf("%d events of refusals, want 1: %v", len(refusals), refusals)
	}
	m.handler.rollback.Save()
	if err := m.opts.Dir.Close(); err != nil {
		t.Fatal(err)
	}
	m = initialized(t, fs)
	refused(m)
	if _, refusal := m.handler.Hello(greets(4, 44, at(5, 5, 31))); refusal != nil {
		t.Errorf("Hello of an honest restart = %v", refusal)
	}
}

// A member that receives the notice of its removal closes its replica, and does not open it at the next start.
func TestPeerChanged_HeedsARefusal(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		reason string
		cause  lifecycle.Cause
	}{
		{peer.ReasonAmnesia, lifecycle.CauseAmnesia},
		{peer.ReasonFormerHistory, lifecycle.CauseFormerHistory},
		{peer.ReasonDuplicate, lifecycle.CauseDuplicate},
		{peer.ReasonUnknownMember, ""},
	} {
		t.Run(tc.reason, func(t *testing.T) {
			m := initialized(t, vfs.NewMem())
			initialize(t, m)
			was := m.newMaintainer().Open(nil).Quarantine.Cause // there is nothing to open
			m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: 2}, Failure: peer.FailureRefusal, Refusal: &peer.Refusal{Reason: tc.reason, Detail: "it remembers"}})
			q := m.maintainer().Current().Quarantine
			if tc.cause == "" {
				if q.Cause != was {
					t.Fatalf("quarantined: %+v", q)
				}
				return
			}
			if q.Cause != tc.cause || q.Detail != "refused by b: it remembers" {
				t.Fatalf("quarantine = %+v, want %s", q, tc.cause)
			}
			m.Local.mu.maintainer = nil
			if q := m.newMaintainer().Open(nil).Quarantine; q == nil || q.Cause != tc.cause {
				t.Errorf("at the next start: %+v, want %s", q, tc.cause)
			}
			if s, _ := m.maintainer().Status(); s.Reseed != nil {
				t.Errorf("a quarantine that no reseed ends shows as a reseed: %+v", s.Reseed)
			}
		})
	}
}

// initialize creates group 0 of m with empty directories.
func initialize(t *testing.T, m *Member) {
	t.Helper()
	dir := m.opts.Dir
	if _, err := dir.Group(0).Create(func(log, state string) error {
		for _, d := range []string{log, state} {
			if err := m.opts.FS.MkdirAll(d, 0o700); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := dir.AddGroup(0); err != nil {
		t.Fatal(err)
	}
}

func testNow() time.Time { return time.Unix(1_700_000_000, 0) }

// silence is a network without other members.
type silence struct{ Network }

func (silence) Send(ident.GroupID, []*pb.Message)           {}
func (silence) SetPeers([]peer.Peer)                        {}
func (silence) Opened(ident.MemberID, []peer.GroupPosition) {}
func (silence) Report()                                     {}
