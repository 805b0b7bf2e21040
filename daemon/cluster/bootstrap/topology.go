package bootstrap

import (
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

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

// erasuresFile keeps the user deletions that the members have agreed on until the restore is complete. After a crash,
// neither the store nor the other members may have exactly that set any more.
const erasuresFile = "restore.erasures"

func (s *Seeker) erasuresPath() string { return s.opts.FS.PathJoin(s.opts.DataDir, erasuresFile) }

func (s *Seeker) saveErasures() error {
	if s.opts.Restore == nil {
		return nil
	}
	return durable.WriteFile(s.opts.FS, s.erasuresPath(), s.opts.Restore.OfferErasures())
}

// loadErasures does nothing if the file cannot be read. The topology digest then decides whether the restore continues.
func (s *Seeker) loadErasures() {
	if s.opts.Restore == nil {
		return
	}
	if saved, err := durable.ReadFile(s.opts.FS, s.erasuresPath(), peer.MaxMessageBytes); err == nil {
		s.opts.Restore.LearnErasures(saved, true)
	}
}

func (s *Seeker) dropErasures() {
	if s.opts.Restore != nil {
		_ = s.opts.FS.Remove(s.erasuresPath()) // It has only hashes, which the state has too.
	}
}
