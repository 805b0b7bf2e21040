package member

import (
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// meetingLasts is how long a member of another cluster stays in the status after its last contact. Peers
// reconnect every second.
const meetingLasts = 10 * time.Second

// meetings tracks recent contacts, in either direction, with members of other clusters.
type meetings struct {
	mu  sync.Mutex
	all []meeting
}

type meeting struct {
	api.OtherCluster
	at time.Time
}

// add records a contact. Only an incoming call can show that the other cluster is the original, so a later
// response does not clear that flag.
func (m *meetings) add(other api.OtherCluster, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, x := range m.all {
		if x.ClusterID == other.ClusterID && x.Member == other.Member {
			m.all[i].at, m.all[i].Original = now, x.Original || other.Original
			return
		}
	}
	m.all = append(m.all, meeting{other, now})
}

// recent drops the contacts that are older than meetingLasts, and returns the others.
func (m *meetings) recent(now time.Time) (others []api.OtherCluster) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = slices.DeleteFunc(m.all, func(x meeting) bool { return now.Sub(x.at).Abs() >= meetingLasts })
	for _, x := range m.all {
		others = append(others, x.OtherCluster)
	}
	return others
}

// refused records what a rejected handshake reveals about the caller's cluster.
func (s *Handler) refused(h peer.Hello, reason string) {
	named := h.Callee == s.dir.Member().Name
	switch {
	case reason == peer.ReasonNotInitialized && named:
		s.seeker.Called(h)
	case reason == peer.ReasonWrongCluster:
		// A cluster that addresses this member by name is assumed to be the original, unless its data is
		// newer. If the ages are equal or both unknown, and each roster lists the other member, neither
		// cluster is treated as the original.
		since, mutual := s.dir.Since(), len(s.book.Roster().AllNamed(h.Name)) > 0
		original := named && (h.Since < since || h.Since == since && !mutual)
		s.met.add(api.OtherCluster{ClusterID: h.Cluster.String(), Member: h.Name, HTTPAddr: h.HTTPAddr, Original: original}, s.now())
	}
}

// Introduce adds the callee's name and the age of this member's data to h, an outgoing handshake to member
// id.
func (s *Handler) Introduce(id ident.MemberID, h *peer.Hello) {
	h.Callee, h.Since = s.book.Roster().NameOf(id), s.dir.Since()
}

// OtherCluster records that member id's address is in use by another cluster, if the probe response r shows
// that.
func (s *Handler) OtherCluster(id ident.MemberID, r peer.ProbeReply) {
	if x, _ := s.book.Roster().Member(id); r.ID != 0 && r.Cluster != s.dir.Member().Cluster {
		s.met.add(api.OtherCluster{ClusterID: r.Cluster.String(), Member: r.Name, HTTPAddr: x.HTTPAddr}, s.now())
	}
}
