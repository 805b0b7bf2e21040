package peer

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/peer/peerpb"
)

// slowStartTrips is more round trips than a new connection of TCP needs until it sends a megabyte at once.
const slowStartTrips = 16

// Check makes a new connection to the member at addr, which the streams that are open say nothing about. If padding is positive, it then
// sends so many bytes, and returns how many the link has carried in a second; if they do not arrive in time, that is an upper bound.
// The distance does not lower the rate. It is 0 for a member of an earlier version. An error is a *ConnectError.
func (n *Network) Check(ctx context.Context, addr string, padding int) (bytesPerSecond float64, _ error) {
	c, failed := n.dialer.connect(ctx, addr)
	if failed != nil {
		return 0, failed
	}
	defer c.Close()

	send := func(bytes int) (time.Duration, error) {
		ctx, cancel := context.WithTimeout(ctx, openTimeout)
		defer cancel()

		began := time.Now()
		_, err := peerpb.NewPeerClient(c).Check(n.dialer.Outgoing(ctx), &peerpb.CheckRequest{Padding: make([]byte, bytes)})
		return time.Since(began), err
	}

	_, err := send(0)
	switch {
	case status.Code(err) == codes.Unimplemented:
		return 0, nil
	case err != nil:
		return 0, c.Explain(ctx, err, nil)
	case padding <= 0:
		return 0, nil
	}

	// The first call has included the handshakes.
	roundTrip, err := send(0)
	if err != nil {
		return 0, c.Explain(ctx, err, nil)
	}

	// If the slow start of TCP may explain the time, only a second transfer shows the bandwidth.
	took, err := send(padding)
	if err == nil && took < slowStartTrips*roundTrip {
		took, err = send(padding)
	}
	if err != nil && status.Code(err) != codes.DeadlineExceeded {
		return 0, c.Explain(ctx, err, nil)
	}
	return bandwidth(padding, took, roundTrip), nil
}

// bandwidth returns how many bytes a second a link carries if a transfer has taken a time. One round trip of that is the distance, and TCP
// spreads the packets of a window over a part of another one.
func bandwidth(bytes int, took, roundTrip time.Duration) float64 {
	sending := max(took-3*roundTrip/2, min(took, time.Millisecond), time.Microsecond)
	return float64(bytes) / sending.Seconds()
}

// Check answers a caller that has the key.
func (s *server) Check(context.Context, *peerpb.CheckRequest) (*peerpb.CheckReply, error) {
	return &peerpb.CheckReply{}, nil
}
