package reach

import (
	"context"
	"net"
	"time"
)

// AttemptDelay is how long one address of a name is tried alone before the next one is tried too. RFC 8305 recommends this value.
const AttemptDelay = 250 * time.Millisecond

// Race connects to the first of the addresses that accepts ("Happy Eyeballs", RFC 8305). It begins the attempts in their order, each
// AttemptDelay after the one before or as soon as one has failed, so an address that drops packets costs little.
//
// It returns the connection and the position of its address. If the connection is nil, errs has the error of each address. When Race
// returns, no attempt is still running.
func Race(ctx context.Context, addresses []string, connect func(ctx context.Context, address string) (net.Conn, error)) (_ net.Conn, winner int, errs []error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type attempt struct {
		position int
		conn     net.Conn
		err      error
	}
	ended := make(chan attempt)
	delay := time.NewTimer(AttemptDelay)
	defer delay.Stop()

	var won net.Conn
	var begun, running int
	beginNext := func() {
		if won != nil || begun == len(addresses) {
			return
		}

		position := begun
		begun++
		running++
		delay.Reset(AttemptDelay)
		go func() {
			conn, err := connect(ctx, addresses[position])
			ended <- attempt{position, conn, err}
		}()
	}

	errs = make([]error, len(addresses))
	for beginNext(); running > 0; beginNext() {
		select {
		case <-delay.C:
		case a := <-ended:
			running--
			switch {
			case a.err != nil:
				errs[a.position] = a.err
			case won != nil:
				_ = a.conn.Close() // Nothing was sent on it.
			default:
				won, winner = a.conn, a.position
				cancel()
			}
		}
	}
	return won, winner, errs
}
