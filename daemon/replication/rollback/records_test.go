package rollback

import (
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestRecords_Check(t *testing.T) {
	t.Parallel()
	inc := ident.Incarnation{1}
	at := func(term, entry, index uint64) []peer.GroupPosition {
		return []peer.GroupPosition{{Term: term, LastDurable: ident.EntryID{Term: entry, Index: index}}}
	}
	stored := func(e Evidence) Records {
		r := Records{}
		r.Accept(peer.Hello{Member: 2, Incarnation: inc, BootEpoch: 5, Life: 55})
		r.update(2, e)
		return r
	}
	acked := Evidence{}.sent(3).acknowledged(7, 100, 7)
	for _, tc := range []struct {
		name    string
		is      Evidence
		hello   peer.Hello
		refused string // a part of the text; empty: taken
	}{
		{"an unknown member", acked, peer.Hello{Member: 3, Incarnation: inc, BootEpoch: 1}, ""},
		{"another incarnation, which the roster refuses", acked, peer.Hello{Member: 2, Incarnation: ident.Incarnation{2}, BootEpoch: 1}, ""},
		{"the same process", acked, peer.Hello{BootEpoch: 5, Life: 55, Groups: at(7, 7, 100)}, ""},
		{"a restart", acked, peer.Hello{BootEpoch: 6, Life: 66, Groups: at(7, 7, 100)}, ""},
		{"a restart with more", acked, peer.Hello{BootEpoch: 6, Life: 66, Groups: at(7, 7, 130)}, ""},
		{"an older boot", acked, peer.Hello{BootEpoch: 4, Life: 44, Groups: at(9, 9, 999)}, "boot 4 of its directory, but boot 5 was here"},
		{"another process of the same boot", acked, peer.Hello{BootEpoch: 5, Life: 56, Groups: at(7, 7, 100)}, "boot 5 of its directory was another process"},
		{"the same boot of a binary that sends no process", acked, peer.Hello{BootEpoch: 5, Groups: at(7, 7, 100)}, ""},
		{"a lower term", acked, peer.Hello{BootEpoch: 6, Groups: at(6, 6, 500)}, "its disk is in term 6, but it has sent messages in term 7"},
		{"a shorter log in the same term", acked, peer.Hello{BootEpoch: 6, Groups: at(7, 7, 99)}, "ends at index 99, but in this term (7) it has acknowledged index 100"},
		{"a shorter log in a later term: a new leader cut it", acked, peer.Hello{BootEpoch: 6, Groups: at(8, 8, 60)}, ""},
		{"an old tail that is longer than what replaced it", acked, peer.Hello{BootEpoch: 6, Groups: at(7, 6, 140)}, "ends with an entry of term 6, but in this term (7) it has acknowledged one of term 7"},
		{"a later term in which it sent nothing", acked, peer.Hello{BootEpoch: 6, Groups: at(9, 7, 100)}, ""},
		{"a term it only voted in", Evidence{}.acknowledged(7, 100, 7).sent(8), peer.Hello{BootEpoch: 6, Groups: at(7, 7, 100)}, "it has sent messages in term 8"},
		{"an acknowledgement of what an earlier term left", Evidence{}.acknowledged(7, 90, 3), peer.Hello{BootEpoch: 6, Groups: at(7, 3, 100)}, ""},
		{"a rollback, and a later term received since", acked, peer.Hello{BootEpoch: 6, Life: 66, Booted: at(5, 5, 18), Groups: at(8, 5, 18)}, "its disk is in term 5, but it has sent messages in term 7"},
		{"a log that lost its end, and a later term received since", acked, peer.Hello{BootEpoch: 6, Life: 66, Booted: at(7, 7, 99), Groups: at(8, 7, 99)}, "ends at index 99"},
		{"a restart, and a later term received since", acked, peer.Hello{BootEpoch: 6, Life: 66, Booted: at(7, 7, 100), Groups: at(8, 8, 60)}, ""},
		{"a process that was less far when it began", acked, peer.Hello{BootEpoch: 5, Life: 55, Booted: at(6, 6, 10), Groups: at(7, 7, 100)}, ""},
		{"no group open", acked, peer.Hello{BootEpoch: 6}, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := stored(tc.is)
			if tc.hello.Member == 0 {
				tc.hello.Member, tc.hello.Incarnation = 2, inc
			}
			err := r.Check(tc.hello)
			if _, ok := errors.AsType[*Error](err); (err != nil) != ok {
				t.Fatalf("Check = %T", err)
			}
			if tc.refused == "" && err != nil || tc.refused != "" && (err == nil || !strings.Contains(err.Error(), tc.refused)) {
				t.Errorf("Check(%+v) = %v, want %q", tc.hello, err, tc.refused)
			}
		})
	}
}

// A handshake that a process sent on one connection arrives after what it has acknowledged on another. What earlier
// processes acknowledged still counts.
func TestRecords_Check_AnOlderHandshakeOfTheSameProcess(t *testing.T) {
	t.Parallel()
	hello := func(epoch, index uint64) peer.Hello {
		return peer.Hello{Member: 2, BootEpoch: epoch, Life: epoch, Groups: []peer.GroupPosition{{Term: 7, LastDurable: ident.EntryID{Term: 7, Index: index}}}}
	}
	var r Records
	for epoch := range uint64(3) {
		accepted := 10 * (epoch + 1)
		if err := r.Check(hello(epoch, accepted)); err != nil {
			t.Fatal(err)
		}
		r.Accept(hello(epoch, accepted))
		r.update(2, r.Evidence(2).acknowledged(7, accepted+5, 7))
		if err := r.Check(hello(epoch, accepted)); err != nil {
			t.Errorf("boot %d: %v", epoch, err)
		}
		if err := r.Check(hello(epoch, accepted-6)); epoch > 0 && err == nil {
			t.Errorf("boot %d: a log that ends before what the last one acknowledged is accepted", epoch)
		}
	}
}

// A report counts as an acknowledgement only if no leader can replace the last entry in its term.
func TestEvidence_Reported(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name string
		at   peer.GroupPosition
		want Evidence
	}{
		{"an entry of the term", peer.GroupPosition{Term: 5, LastDurable: ident.EntryID{Term: 5, Index: 9}}, Evidence{5, 5, 9, 5}},
		{"the tail of an earlier term", peer.GroupPosition{Term: 5, LastDurable: ident.EntryID{Term: 4, Index: 9}}, Evidence{Term: 5}},
		{"no term", peer.GroupPosition{LastDurable: ident.EntryID{Term: 4, Index: 9}}, Evidence{}},
	} {
		if got := (Evidence{}).reported(tc.at); got != tc.want {
			t.Errorf("%s: reported(%+v) = %+v, want %+v", tc.name, tc.at, got, tc.want)
		}
	}
}

// disk is what a member of the property tests has: terms of the entries of its log from index 1, and
// the term and boot that it will not go back below.
type disk struct {
	epoch, term uint64
	log         []uint64
}

func (d disk) clone() disk {
	d.log = append([]uint64(nil), d.log...)
	return d
}

func (d disk) position() peer.GroupPosition {
	p := peer.GroupPosition{Term: d.term}
	if n := len(d.log); n > 0 {
		p.LastDurable = ident.EntryID{Term: d.log[n-1], Index: uint64(n)}
	}
	return p
}

// history drives one member through leaders, power losses and restarts, beside a peer that receives a part of
// what it sends. Logs are those of raft: the leader of a term has one log that only grows, it
// contains what was committed, and a follower's becomes equal to it from the front.
type history struct {
	t       *rapid.T
	durable disk     // on its disk
	memory  disk     // in its process: what the next sync brings to the disk
	leader  []uint64 // log of the newest leader; its last entry is of its term
	newest  uint64   // the newest term of any member
	life    uint64
	records Records
}

func (h *history) hello() peer.Hello {
	return peer.Hello{Member: 2, BootEpoch: h.durable.epoch, Life: h.life, Groups: []peer.GroupPosition{h.durable.position()}}
}

// start is a start of the process on what the disk has.
func (h *history) start() {
	h.durable.epoch++
	h.life++ // real ones have 64 random bits, so no two are equal
	h.memory = h.durable.clone()
}

// step does one thing, which the peer receives or not.
func (h *history) step() {
	received := rapid.Bool().Draw(h.t, "received")
	switch rapid.SampledFrom([]string{"append", "append", "sync", "vote", "elect", "lead", "crash", "connect", "report"}).Draw(h.t, "step") {
	case "append": // a part of what the leader has more than this member
		common := 0
		for common < len(h.leader) && common < len(h.memory.log) && h.leader[common] == h.memory.log[common] {
			common++
		}
		if len(h.leader) == 0 || h.leader[len(h.leader)-1] < h.memory.term {
			break // there is no leader that this member would follow
		}
		h.memory.term = h.leader[len(h.leader)-1]
		n := rapid.IntRange(0, len(h.leader)-common).Draw(h.t, "entries")
		if n > 0 {
			h.memory.log = append(h.memory.log[:common:common], h.leader[common:common+n]...)
		}
		h.sync() // an acknowledgement waits for it
		if received {
			acked := uint64(common + n)
			if rapid.Bool().Draw(h.t, "probe") {
				acked = uint64(rapid.IntRange(0, common+n).Draw(h.t, "acked"))
			}
			entry := uint64(0)
			if acked > 0 && rapid.Bool().Draw(h.t, "entry known") {
				entry = h.memory.log[acked-1]
			}
			h.records.update(2, h.records.Evidence(2).acknowledged(h.memory.term, acked, entry))
		}
	case "sync":
		h.sync()
	case "vote":
		h.newest++
		h.memory.term = h.newest
		h.sync()
		h.elected() // in the term after that
		if received {
			h.records.update(2, h.records.Evidence(2).sent(h.durable.term))
		}
	case "elect": // another one, and this member stores its term
		h.elected()
		h.memory.term = h.newest
	case "lead": // it writes
		if n := len(h.leader); n > 0 {
			h.leader = append(h.leader, h.leader[n-1])
		}
	case "crash":
		h.start()
	case "connect":
		hello := h.hello()
		if err := h.records.Check(hello); err != nil {
			h.t.Fatalf("a sound disk is refused: %v\n%+v", err, hello)
		}
		if received {
			h.records.Accept(hello)
		}
	case "report":
		if received {
			h.records.update(2, h.records.Evidence(2).reported(h.durable.position()))
		}
	}
}

func (h *history) sync() {
	epoch := h.durable.epoch
	h.durable = h.memory.clone()
	h.durable.epoch = epoch
}

// elected starts a new term. The log of its leader agrees with this member's up to some entry, then has other
// entries, and then one of the new term.
func (h *history) elected() {
	h.newest++
	from := rapid.IntRange(0, len(h.memory.log)).Draw(h.t, "leader has")
	h.leader = append([]uint64(nil), h.memory.log[:from]...)
	last := uint64(1)
	if from > 0 {
		last = h.leader[from-1]
	}
	for range rapid.IntRange(0, 3).Draw(h.t, "leader more") {
		if last >= h.newest {
			break
		}
		last = rapid.Uint64Range(last, h.newest-1).Draw(h.t, "term")
		h.leader = append(h.leader, last)
	}
	h.leader = append(h.leader, h.newest)
}

func begin(t *rapid.T) *history {
	h := &history{t: t}
	h.start()
	h.records.Accept(h.hello())
	return h
}

func TestRecords_AcceptEverySoundDisk(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		h := begin(t)
		for range rapid.IntRange(0, 60).Draw(t, "steps") {
			h.step()
		}
		h.start()
		if err := h.records.Check(h.hello()); err != nil {
			t.Fatalf("a sound disk is refused: %v", err)
		}
	})
}

// An old copy of a disk is refused if the peer received anything that the copy does not have: a later boot, a later
// term, or an acknowledgement of an entry of the leader's own term.
func TestRecords_RefuseARollback(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		h := begin(t)
		for range rapid.IntRange(0, 30).Draw(t, "steps before") {
			h.step()
		}
		copied := h.durable.clone()
		was := h.records.Evidence(2)
		for range rapid.IntRange(0, 30).Draw(t, "steps after") {
			h.step()
		}
		now := h.records.Evidence(2)
		lacks := now.Term > copied.term
		if now.AckTerm == copied.term && now.AckEntry == now.AckTerm && now != was {
			n := now.AckIndex
			lacks = lacks || n > uint64(len(copied.log)) || copied.log[n-1] != now.AckTerm
		}
		r := h.records.members[2]
		lacks = lacks || r.epoch > copied.epoch+1
		h.durable = copied
		h.start()
		if err := h.records.Check(h.hello()); lacks && err == nil {
			t.Fatalf("a rollback to %+v is accepted; stored: boot %d, %+v", copied, r.epoch, now)
		}
	})
}
