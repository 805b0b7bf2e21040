package load

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// sendPlain sends the parts to POST /ingest, one at a time to preserve their order.
func (s *sender) sendPlain(ctx context.Context) error {
	query := s.query()
	query.Set("ack", api.AckQuorum)
	for {
		if err := s.await(ctx); err != nil || len(s.queue) == 0 {
			return err
		}
		p := s.cut(0)
		body, began := p.body(len(p.lines)), time.Now()
		request, cancel := context.WithTimeout(ctx, s.pace.timeout())
		ack, failure := s.client.SendLines(request, query, body)
		cancel()
		s.adapt(p, response{ack, failure, time.Since(began)})

		sent := len(p.lines)
		n := int(min(ack.Acked, uint64(sent)))
		if n > 0 {
			if err := s.settle(p, n, 0, ack); err != nil {
				return err
			}
		}
		p.from.Lines, p.lines = p.from.Lines+uint64(n), p.lines[n:]
		switch {
		case len(p.lines) == 0:
			s.queue = s.queue[1:]
		case failure == nil:
			return fmt.Errorf("the cluster has acknowledged only %d of %d lines", n, sent)
		default:
			if err := s.retry.Pause(ctx, failure); err != nil {
				return err
			}
		}
	}
}
