package peer

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/peer/peerpb"
)

// Check makes a new connection to the member at addr, which the streams that are open say nothing about. If padding is positive, it then
// sends so many bytes, and returns how many the link has carried in a second; if they do not arrive in time, that is an upper bound.
// The rate is 0 for a member of an earlier version. An error is a *ConnectError.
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

	took, err := send(padding)
	if err != nil && status.Code(err) != codes.DeadlineExceeded {
		return 0, c.Explain(ctx, err, nil)
	}
	return float64(padding) / max(took, time.Microsecond).Seconds(), nil
}

// Check answers a caller that has the key.
func (s *server) Check(context.Context, *peerpb.CheckRequest) (*peerpb.CheckReply, error) {
	return &peerpb.CheckReply{}, nil
}
