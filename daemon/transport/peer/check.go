package peer

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// slowStartTrips is an upper bound on the round trips that TCP slow start needs to reach a one-megabyte
// window.
const slowStartTrips = 16

// Check tests whether a new connection to the member at addr succeeds, which existing streams cannot show. If
// padding is positive, it then sends that many bytes and returns the measured bandwidth, corrected for
// latency. If the transfer times out, the result is an upper bound. It is 0 if the member runs an earlier
// version. Errors are of type *ConnectError.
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

	// The first call included the handshakes.
	roundTrip, err := send(0)
	if err != nil {
		return 0, c.Explain(ctx, err, nil)
	}

	// If TCP slow start could explain the duration, only a second transfer reveals the bandwidth.
	took, err := send(padding)
	if err == nil && took < slowStartTrips*roundTrip {
		took, err = send(padding)
	}
	if err != nil && status.Code(err) != codes.DeadlineExceeded {
		return 0, c.Explain(ctx, err, nil)
	}
	return bandwidth(padding, took, roundTrip), nil
}

// bandwidth estimates a link's bytes per second from a transfer of the given size that lasted took. It
// discounts one round trip for latency, and part of another because TCP paces a window's packets.
func bandwidth(bytes int, took, roundTrip time.Duration) float64 {
	sending := max(took-3*roundTrip/2, min(took, time.Millisecond), time.Microsecond)
	return float64(bytes) / sending.Seconds()
}

// Check responds to an authenticated peer's connection test.
func (s *server) Check(context.Context, *peerpb.CheckRequest) (*peerpb.CheckReply, error) {
	return &peerpb.CheckReply{}, nil
}
