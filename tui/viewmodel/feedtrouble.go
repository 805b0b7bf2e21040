package viewmodel

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// feedLevel takes the place of OK in the badge while the members are healthy and a change feed is not.
const feedLevel = "FEED"

// feeds puts the worst trouble of a change feed into the badge, the headline and the advice, unless the cluster itself has
// trouble. It uses the status, so it works without the tab Feeds, as in plain output.
func (b *builder) feeds() {
	if !b.Known() || b.out.Old {
		return
	}
	s := b.good.Status.FeedSummary()
	if s == nil {
		return
	}
	for _, kind := range []struct {
		api.FeedCount
		severity  Severity
		one, many string
	}{
		{s.Expired, Crit, "has expired", "have expired"},
		{s.Failing, Crit, "is failing", "are failing"},
		{s.Expiring, Warn, "is about to expire", "are about to expire"},
	} {
		if kind.Count == 0 {
			continue
		}
		sentence, command := "The change feed "+kind.First+" "+kind.one+".", "tidalctl feeds show "+words.Quote(kind.First)
		if kind.Count > 1 {
			sentence, command = fmt.Sprintf("%d change feeds %s.", kind.Count, kind.many), "tidalctl feeds list"
		}
		b.out.Admit([]TabLabel{{Problem: Problem{Severity: kind.severity, Sentence: sentence}}})
		if b.out.Level == "OK" {
			b.out.Level, b.out.Admitted = feedLevel, kind.severity
		}
		if b.out.Next == (Advice{}) {
			b.out.Next = Advice{sentence + " To see why:", command}
		}
		return
	}
}
