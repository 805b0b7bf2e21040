package bootstrap

import "github.com/tidaldb/tidal/daemon/transport/peer"

// Topology returns the digest that all members of a new cluster must agree on. It covers the topology file and the data
// that they restore.
func (s *Seeker) Topology() [32]byte {
	if s.opts.Restore == nil {
		return s.opts.Topology
	}
	return s.opts.Restore.Topology(s.opts.Topology)
}

// Restoring reports whether this member is to restore a backup, and has not joined the new cluster yet.
func (s *Seeker) Restoring() bool { return s.opts.Restore != nil && s.opts.Dir.Member().ID == 0 }

// OfferErasures returns the user deletions that this member's restore repeats, if the caller of a probe may lack them.
func (s *Seeker) OfferErasures(caller peer.ProbeRequest) []byte {
	if s.opts.Restore == nil || !caller.Restoring || caller.TopologyDigest == s.Topology() {
		return nil
	}
	return s.opts.Restore.OfferErasures()
}

// learnErasures takes over the user deletions that other members have offered.
func (s *Seeker) learnErasures(replies []peer.ProbeReply) {
	if s.opts.Restore == nil {
		return
	}

	for _, r := range replies {
		if r.ID != 0 && r.TopologyDigest == s.Topology() {
			return // The cluster exists, and has the same ones.
		}
	}
	for _, r := range replies {
		if r.ID != 0 && len(r.Erasures) > 0 {
			s.opts.Restore.LearnErasures(r.Erasures, true)
			return
		}
	}
	for _, r := range replies {
		s.opts.Restore.LearnErasures(r.Erasures, false)
	}
}
