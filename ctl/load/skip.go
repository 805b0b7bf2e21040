package load

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// skip drops the lines up to the stored position, and checks that they are the lines that the cluster has. The position may lie
// within a part, because another load cuts its parts elsewhere.
func (s *sender) skip(ctx context.Context) error {
	at := s.read
	if len(s.queue) > 0 {
		at = s.queue[0].from
	}
	began := at.Lines
	for at.Lines < s.stored.Lines {
		if err := s.await(ctx); err != nil {
			return err
		}
		if len(s.queue) == 0 {
			break
		}
		p := s.queue[0]
		n, h := len(p.lines), p.before
		at = p.to
		if at.Lines > s.stored.Lines {
			n = int(s.stored.Lines - p.from.Lines)
			at = s.positionAfter(p, n, h) // which makes p.before that of the remaining lines
		}
		if at.Lines == s.stored.Lines && at.Mark != s.stored.Mark {
			break
		}
		if err := s.skipped(p, n); err != nil {
			return err
		}
		p.from, p.lines = at, p.lines[n:]
		if len(p.lines) == 0 {
			s.queue = s.queue[1:]
		}
	}
	switch {
	case at == s.stored.SourcePosition:
		s.attribute()
		return nil
	case s.job.From != nil || began > s.stored.Lines:
		return &MovedError{Stored: s.stored, Lines: began}
	}
	return &DiffersError{Stored: s.stored, Lines: at.Lines}
}

// skipped counts the first n lines of p, which the cluster has decided without an acknowledgement to this load. If the response to p
// was lost, they count as its own, and the refusals that the source stores replace that response.
func (s *sender) skipped(p *part, n int) error {
	s.result.Index = max(s.result.Index, s.stored.Index)
	refused := slices.DeleteFunc(slices.Clone(s.stored.LatestRefusals), func(r api.LineRefusal) bool {
		return r.Line <= p.from.Lines || r.Line > p.from.Lines+uint64(n)
	})
	if !p.unknown {
		s.result.Skipped += uint64(n)
		err := p.report(s.job.RefusedEarlier, p.from.Lines, refused)
		s.advance(p, n)
		return err
	}

	s.unattributed -= min(s.unattributed, uint64(len(refused)))
	s.lost += uint64(n - len(refused))
	return s.settle(p, n, p.from.Lines, api.Ack{Refused: refused})
}

// attribute counts the refusals of which only the number is known.
func (s *sender) attribute() {
	own := min(s.unattributed, s.lost)
	s.result.Applied -= own
	s.result.Refused += own
	s.result.Unlisted += own
	s.result.RefusedEarlier += s.unattributed - own
	s.unattributed, s.lost = 0, 0
}
