package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// HealthCheck evaluates the condition that a runbook waits for before its first step.
func HealthCheck(s api.Status) api.Check {
	v := verdict.OfStatus(s)
	check := api.Check{Code: "healthy", OK: v.Healthy, Detail: strings.ReplaceAll(kit.HealthLine(s), "  ", ", ")}
	stopping := slices.IndexFunc(s.Regions, doctor.IsStopping)
	switch late := doctor.LateVoters(&s); {
	case !v.Healthy:
	case stopping >= 0:
		check.OK = false
		check.Detail += "; " + s.Regions[stopping].Name + " is stopping"
	case len(late) > 0:
		check.OK = false
		check.Detail += "; writes would be delayed by " + strings.Join(late, ", ")
	case v.CanLose == 0 && len(s.Drains) == 0: // A restart waits for the drains.
		check.Warning, check.Detail = true, check.Detail+"; writes or shards are unavailable during each restart"
	case len(v.Failed) > 0:
		check.Warning, check.Detail = true, check.Detail+"; the check "+v.Failed[0].Check+" fails"
	}
	return check
}

// Warnings returns a line for each check that predicts harm.
func Warnings(checks ...api.Check) (lines []string) {
	for _, c := range checks {
		if c.Warning {
			lines = append(lines, "warning: "+c.Detail)
		}
	}
	return lines
}

// NotTaken makes a line of each member that did not do its part.
func NotTaken(errs []api.MemberError) []string {
	var lines []string
	for _, e := range errs {
		line := fmt.Sprintf("not on %s: %s: %s", e.Member, e.Code, e.Detail)
		if e.Effect == api.EffectUnknown {
			line = "perhaps " + line
		}
		lines = append(lines, line)
	}
	return lines
}
