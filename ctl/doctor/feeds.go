package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// ofFeeds turns measure, a function of the named change feeds' summary, into a check.
func ofFeeds(measure func(*api.FeedSummary) measured) func(Input) measured {
	return func(s Input) measured {
		switch summary := s.FeedSummary(); {
		case summary == nil:
			return measured{detail: "no member reports it"}
		case summary.Feeds == 0:
			return measured{passes: true, certain: true, detail: "there are no named change feeds"}
		default:
			return measure(summary)
		}
	}
}

func expiredFeeds(s *api.FeedSummary) measured  { return countFeeds(s.Expired) }
func failingFeeds(s *api.FeedSummary) measured  { return countFeeds(s.Failing) }
func expiringFeeds(s *api.FeedSummary) measured { return countFeeds(s.Expiring) }

func countFeeds(c api.FeedCount) measured {
	m := measured{value: new(int64(c.Count))}
	switch {
	case c.Count == 1:
		m.name = c.First
		m.detail = c.First + ": " + c.Cause
		m.command = "tidalctl feeds show " + words.Quote(c.First)
	case c.Count > 1:
		m.detail = fmt.Sprintf("%s: %s; and %d more", c.First, c.Cause, c.Count-1)
	}
	return m
}

// feedLag measures the largest checkpoint lag of a feed that is not paused.
func feedLag(s *api.FeedSummary) measured {
	missing := "not reported by " + strings.Join(s.Unreported, ", ")
	if s.LagAt == nil {
		return measured{detail: missing}
	}
	m := measured{value: new(s.LagMS), detail: s.Laggard, brief: len(s.Unreported) == 0}
	if s.Laggard != "" {
		m.command = "tidalctl feeds show " + words.Quote(s.Laggard)
	}
	if len(s.Unreported) > 0 {
		m.detail = strings.TrimSpace(m.detail + " as of " + s.LagAt.UTC().Format(time.RFC3339) + "; since then " + missing)
	}
	return m
}
