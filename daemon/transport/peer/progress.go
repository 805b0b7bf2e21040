package peer

import (
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// Progress supplies and receives the health measurements that members exchange. Its methods must not block.
// *progress.Monitor implements it.
type Progress interface {
	// Report returns this member's encoded measurements.
	Report() []byte
	// Reported receives a peer's measurements and the round-trip time of the last ping to it, or 0.
	Reported(from ident.MemberID, report []byte, roundTrip time.Duration)
}

func (n *Network) progress() []byte {
	if n.opts.Progress == nil {
		return nil
	}
	return n.opts.Progress.Report()
}

// progressed delivers the measurements in f. A ping without measurements means that the peer does not support
// them.
func (s *server) progressed(from ident.MemberID, f *peerpb.Frame) {
	isReport := f.GetPing() != 0 || len(f.GetProgress()) > 0
	if !isReport || s.net.opts.Progress == nil {
		return
	}

	var roundTrip time.Duration
	if l := s.net.link(from); l != nil {
		roundTrip = l.snapshot().RTT
	}
	s.net.opts.Progress.Reported(from, f.GetProgress(), roundTrip)
}
