package load

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// skip drops the lines up to the stored position, and verifies that they match the cluster's digest. The
// position may fall within a part, because another load can use different part boundaries.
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
			at = s.positionAfter(p, n, h) // this also advances p.before to the remaining lines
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

// skipped accounts for the first n lines of p, which the cluster decided without acknowledging them to this
// load. If the response to p was lost, they are credited to this load, and the source's stored refusals stand
// in for the response.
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

// attribute divides the refusals that are known only as a count between this load and earlier ones.
func (s *sender) attribute() {
	own := min(s.unattributed, s.lost)
	s.result.Applied -= own
	s.result.Refused += own
	s.result.Unlisted += own
	s.result.RefusedEarlier += s.unattributed - own
	s.unattributed, s.lost = 0, 0
}
