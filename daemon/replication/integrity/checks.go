package integrity

import (
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// The leader appends a check after checkEntries entries, and after checkRounds rounds if there was any entry.
	checkEntries = 4096
	checkRounds  = 5
	// On an idle log, it appends one after waitingRounds rounds for an up-to-date member whose state has not been
	// compared yet. If that does not help, the next one comes after twice the time, up to waitingMost.
	waitingRounds = 2
	waitingMost   = 16

	// checksKept is how many checks are stored, and reported again with every ping.
	checksKept = 8
)

// Checks has the digests of this member's state, since its replica was opened, and the latest reports of its peers.
// It is safe for concurrent use. The zero Checks is empty.
type Checks struct {
	mu struct {
		sync.Mutex
		own      []check // newest first, at most checksKept
		reports  map[ident.MemberID][]peer.DigestReport
		since    map[ident.MemberID]stateSince
		schedule schedule
	}
}

type stateSince struct {
	state string
	at    time.Time
}

// Reset drops this member's digests: its replica is opened again.
func (c *Checks) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.own = nil
}

// Applied adds the digests of this member's state at checks that were just applied.
func (c *Checks) Applied(all []*apply.Check) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range all {
		total := x.Digest.Total().Append(nil)
		own := check{index: x.ID.Index, trusted: x.Trusted, conf: proto.CloneOf(x.Conf), digest: Digest{x.Digest.Version, [32]byte(total)}}
		c.mu.own = append([]check{own}, c.mu.own[:min(len(c.mu.own), checksKept-1)]...)
	}
}

// Received replaces the reports of a peer.
func (c *Checks) Received(from ident.MemberID, reports []peer.DigestReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.reports == nil {
		c.mu.reports = map[ident.MemberID][]peer.DigestReport{}
	}
	c.mu.reports[from] = reports[:min(len(reports), checksKept)]
}

// Report returns this member's own digests, for its peers.
func (c *Checks) Report() []peer.DigestReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]peer.DigestReport, 0, len(c.mu.own))
	for _, x := range c.mu.own {
		all = append(all, peer.DigestReport{Index: x.index, Version: x.digest.Version, Sum: x.digest.Sum})
	}
	return all
}

// reportsLocked returns all reports about a check. REQUIRES: mu held.
func (c *Checks) reportsLocked(self ident.MemberID, index uint64) map[ident.MemberID]Digest {
	all := map[ident.MemberID]Digest{}
	for _, x := range c.mu.own {
		if x.index == index {
			all[self] = x.digest
		}
	}
	for id, reports := range c.mu.reports {
		for _, r := range reports {
			if r.Index == index && id != self {
				all[id] = Digest{r.Version, r.Sum}
			}
		}
	}
	return all
}

// Standing returns what is known about the state of id. self is this member.
func (c *Checks) Standing(self, id ident.MemberID) Standing {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.standingLocked(self, id)
}

func (c *Checks) standingLocked(self, id ident.MemberID) Standing {
	return standingOf(id, c.mu.own, func(index uint64) map[ident.MemberID]Digest { return c.reportsLocked(self, index) })
}

// Round ends a round for the members ids, and drops the reports of all others.
func (c *Checks) Round(self ident.MemberID, ids []ident.MemberID, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.mu.own {
		c.mu.own[i].age++
	}
	was := c.mu.since
	c.mu.since = make(map[ident.MemberID]stateSince, len(ids))
	for _, id := range ids {
		state := c.standingLocked(self, id).State
		since, ok := was[id]
		if !ok || since.state != state {
			since = stateSince{state, now}
		}
		c.mu.since[id] = since
	}
	for id := range c.mu.reports {
		if !slices.Contains(ids, id) {
			delete(c.mu.reports, id)
		}
	}
}

// Due reports, once per round, whether the leader should append a check now. applied is its applied index. waiting:
// the state of an up-to-date member has not been compared yet.
func (c *Checks) Due(applied uint64, leads, waiting bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := uint64(0)
	if len(c.mu.own) > 0 {
		last = c.mu.own[0].index
	}
	return c.mu.schedule.due(applied, last, leads, waiting)
}

// schedule decides when a check is due.
type schedule struct {
	last   uint64 // the newest check when due was called last
	rounds int    // since then, or since a check was due
	tries  int    // checks in a row that were due because a member was waiting
}

func (s *schedule) due(applied, last uint64, leads, waiting bool) bool {
	if s.rounds++; last != s.last {
		s.last, s.rounds = last, 0
	}
	if !leads {
		return false
	}
	if !waiting {
		s.tries = 0
	}
	entries := applied > last && (s.rounds >= checkRounds || s.rounds > 0 && applied-last >= checkEntries)
	waits := waiting && s.rounds >= min(waitingRounds<<min(s.tries, 8), waitingMost)
	if !entries && !waits {
		return false
	}
	if waiting {
		s.tries++
	}
	s.rounds = 0 // if the check is lost, the next one is due in time
	return true
}

// Status describes the state of a member as another one knows it.
type Status struct {
	State string // Verified and so on
	// Index, Version and Sum are of the newest check that the member reported; 0: none.
	Index   uint64
	Version uint16
	Sum     [32]byte
	// Verified is the newest check at which it was verified, among those stored; 0: none.
	Verified uint64
	Since    time.Time // of State; zero: not known
	// Agree and Wrong are the members that reported the right digest and another one, at the check that shows State.
	Agree, Wrong []ident.MemberID
}

// Status returns what self knows about the state of id.
func (c *Checks) Status(self, id ident.MemberID) Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.standingLocked(self, id)
	out := Status{State: s.State, Verified: s.Verified, Since: c.mu.since[id].at, Agree: s.Finding.Agree, Wrong: s.Finding.Wrong}
	if id == self {
		if len(c.mu.own) > 0 {
			out.Index, out.Version, out.Sum = c.mu.own[0].index, c.mu.own[0].digest.Version, c.mu.own[0].digest.Sum
		}
		return out
	}
	for _, r := range c.mu.reports[id] {
		if r.Index > out.Index {
			out.Index, out.Version, out.Sum = r.Index, r.Version, r.Sum
		}
	}
	return out
}
