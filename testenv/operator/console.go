package operator

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// screenOf returns the first tab of a console that has seen one status.
func screenOf(s kit.Judged) viewmodel.Screen {
	state := viewmodel.State{}.Add(viewmodel.Sample{At: s.At, Status: &s.Status})
	return viewmodel.Build(state, viewmodel.Choices{}, viewmodel.Setting{Now: s.At, Interval: time.Second})
}

// checkConsole fails if the first tab of the console contradicts the status from which it is made.
func (c *cluster) checkConsole(s kit.Judged) {
	if s.Observer == "" {
		return
	}

	screen := screenOf(s)
	headline := strings.Join(screen.Headline, " ")
	if strings.Contains(headline, "has a problem") {
		c.fail("the console has no words for what is wrong: %s", headline)
	}
	if s.Next != nil && s.Next.IfGone != "" && screen.Next.Command == s.Next.IfGone && !strings.Contains(s.Next.IfGone, "recover plan") {
		c.fail("the console highlights %s, which cannot be undone", screen.Next.Command)
	}

	for _, row := range screen.Members {
		c.checkRow(s, row)
	}
}

func (c *cluster) checkRow(s kit.Judged, row viewmodel.Member) {
	if s.Verdict.Level == api.HealthOK && s.Next == nil && row.Severity != viewmodel.Info {
		c.fail("the verdict is ok, and the console says of %s: %s", row.Name, row.Now)
	}

	// A drill's fault is enforced on both sides, one of which is healthy.
	named := slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Member == row.Name && r.Code != api.ReasonFault })
	if named && s.Leader != nil && row.Now == "" && !sharesName(s, row.Name) {
		c.fail("the status names %s, and its row in the console says nothing", row.Name)
	}

	// While its links are down, a voter that keeps losing them counts as stopped. That is no fault of the links of the others.
	stopped := func(l api.BadLink) bool {
		return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return l.Touches(r.Name) && r.Name != row.Name && !r.Takes.Part })
	}
	hasBadLink := slices.ContainsFunc(s.BadLinks, func(l api.BadLink) bool { return l.Touches(row.Name) && !stopped(l) })
	if hasBadLink && row.Mark == viewmodel.MarkUp {
		c.fail("%s is an end of a bad link, and the console shows its links as %q", row.Name, row.Link)
	}
}

// sharesName reports whether a member and its replacement are both in the status.
func sharesName(s kit.Judged, name string) bool {
	return len(slices.DeleteFunc(kit.RegionNames(s.Regions), func(other string) bool { return other != name })) > 1
}
