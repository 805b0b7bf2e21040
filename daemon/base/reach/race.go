package reach

import (
	"context"
	"net"
	"time"
)

// AttemptDelay is the head start that each address gets before the next is tried too. RFC 8305 recommends
// this value.
const AttemptDelay = 250 * time.Millisecond

// Race connects to whichever of addresses accepts first (Happy Eyeballs, RFC 8305). It starts the attempts in
// order, each AttemptDelay after the previous one or as soon as one fails, so an address that drops packets
// costs little.
//
// It returns the connection and the index of its address. If the connection is nil, errs holds each address's
// error. No attempt is still running when Race returns.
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
