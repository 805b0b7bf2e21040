package copies

import (
	"errors"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// The log contains checks, at which members compare their states (package integrity). Copies of shards are compared there, too:
// each member reports the digests of its copies, and replaces one of its own if that of most copies is another one.

// errDiffers: other copies of the shard have other data.
var errDiffers = errors.New("its data differs from that of the other copies")

// checked is the digest of a copy at a check.
type checked struct {
	peer.CopyReport
	trusted ident.MemberID // whose copies are right, according to an operator; 0: those of a majority
}

// upToCheck returns the entries up to the first check, and that; nil: there is none.
func upToCheck(entries []*pb.Entry) ([]*pb.Entry, *pb.Entry) {
	for i, e := range entries {
		if data := e.GetData(); e.GetType() == pb.EntryNormal && len(data) > 0 && command.Kind(data[0]) == command.KindCheck {
			return entries[:i+1], e
		}
	}
	return entries, nil
}

// check takes note of the digest of a copy, which has just applied a check.
func (h *held) check(e *pb.Entry) {
	if entry, err := command.Decode(e.GetData()); err == nil && h.alive() && !h.copy.Sweeping() {
		x := &checked{trusted: entry.Trusted}
		x.Checked, x.Version = e.GetIndex(), entity.DigestVersion
		copy(x.Sum[:], apply.CopySum(h.store.Position().Digest).Append(nil))
		h.checked.Store(x)
	}
}

// right returns the digest that all copies of a shard should have at a check, given those of the members; false: that is not
// known. It is that of the trusted member or, if that has no copy, that of more than half of the given number of copies.
func right(reports map[ident.MemberID][32]byte, copies int, trusted ident.MemberID) (sum [32]byte, ok bool) {
	if sum, ok := reports[trusted]; ok {
		return sum, true
	}
	count := map[[32]byte]int{}
	for _, sum := range reports {
		if count[sum]++; 2*count[sum] > copies {
			return sum, true
		}
	}
	return sum, false
}

// Compared is what the copies of a shard have reported about a check.
type Compared struct {
	Shard    int
	Copies   int // that there should be
	Reported int
	Differs  bool
}

// compared returns the digests of the copies of a shard at a check.
func (k *known) compared(number int, at uint64) map[ident.MemberID][32]byte {
	reports := map[ident.MemberID][32]byte{}
	for _, h := range k.Holders(k.Placement(), number) {
		if h.Checked == at && h.Version == entity.DigestVersion {
			reports[h.Member] = h.Sum
		}
	}
	return reports
}

// Compared returns what the copies of each shard have reported about the check at index.
func (k *known) Compared(index uint64) (all []Compared) {
	for i, s := range k.Placement().Shards {
		x := Compared{Shard: i + 1, Copies: len(s.Members)}
		var first [32]byte
		for _, sum := range k.compared(i+1, index) {
			if x.Reported++; x.Reported == 1 {
				first = sum
			}
			x.Differs = x.Differs || sum != first
		}
		all = append(all, x)
	}
	return all
}

// differs reports whether another member has reported another digest than that of h at its last check.
func (k *known) differs(h *held) bool {
	if own := h.checked.Load(); own != nil {
		for _, sum := range k.compared(h.number, own.Checked) {
			if sum != own.Sum {
				return true
			}
		}
	}
	return false
}

// compare takes the copies of this member out of service that are known to be wrong. They are fetched again.
func (m *Manager) compare() {
	for _, h := range m.all() {
		own := h.checked.Load()
		if own == nil || !h.alive() || h.number > len(m.Placement().Shards) {
			continue
		}
		reports := m.compared(h.number, own.Checked)
		if sum, ok := right(reports, len(m.Placement().Members(h.number)), own.trusted); ok && sum != own.Sum {
			m.fail(h, errDiffers)
		}
	}
}

// mayBeRight reports whether the copy of a holder can replace that of this member, h, as far as the last check says.
func (k *known) mayBeRight(h *held, from Holder) bool {
	if h == nil {
		return true
	}
	own := h.checked.Load()
	if own == nil || from.Checked != own.Checked {
		return true
	}
	reports := k.compared(h.number, own.Checked)
	sum, ok := right(reports, len(k.Placement().Members(h.number)), own.trusted)
	return !ok || from.Sum == sum
}

// Distrust takes the copies of this member out of service that others have, too. They are fetched again.
func (m *Manager) Distrust() {
	for _, h := range m.all() {
		others := m.Holders(m.Placement(), h.number)
		if slices.ContainsFunc(others, func(o Holder) bool { return o.Member != m.opts.Self() && !o.Late }) {
			m.fail(h, errDiffers)
		}
	}
}
