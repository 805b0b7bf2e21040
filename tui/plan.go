package tui

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Change describes how later differs from p in a way that invalidates a confirmation of p, or returns "" if
// it does not. Measurements that vary constantly, such as lag, count only if they change a check's result.
func (p Plan) Change(later Plan) string {
	for _, check := range later.Checks {
		if !slices.ContainsFunc(p.Checks, func(old api.Check) bool { return gist(old) == gist(check) }) {
			return check.Detail
		}
	}
	switch {
	case p.Forecast != nil && later.Forecast != nil && p.Forecast.After.Text != later.Forecast.After.Text:
		return "the forecast is now: " + later.Forecast.After.Text
	case p.Job != nil && later.Job == nil:
		return strings.Join(later.Refusal, " ")
	case p.Job == nil && later.Job != nil:
		return "the command is no longer refused"
	case p.Line != later.Line, !slices.Equal(p.Names, later.Names):
		return "the command now needs a different confirmation"
	case len(p.Checks) != len(later.Checks):
		return "the command now has different checks"
	}
	return ""
}

// gist returns the parts of a check that an operator confirms.
func gist(c api.Check) string {
	text := fmt.Sprint(c.Code, c.OK, c.Warning)
	if c.Measured != nil && (c.Unit == "voters" || c.Unit == "members" || c.Unit == "shards") {
		text += fmt.Sprint(" ", *c.Measured)
	}
	return text
}

// shape returns a fingerprint of the cluster state that determines whether changes are safe. A dialog
// compares it after each sample, to notice a change before its next dry run.
func (m model) shape() string {
	s := m.state.Good().Status
	if s == nil || m.screen.Old {
		return ""
	}
	var members []string
	for _, r := range s.Regions {
		members = append(members, fmt.Sprint(r.Name, r.IsLeader, r.Role, r.Reachable, r.Quarantine != nil))
	}
	slices.Sort(members)
	return fmt.Sprint(s.Quorum.Up, members)
}
