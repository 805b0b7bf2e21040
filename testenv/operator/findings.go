package operator

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// checkFindings fails if doctor keeps reporting ok for something that the incident broke. An operator would
// wrongly rule out that cause, even if another check fails.
func (c *cluster) checkFindings() {
	var check, culprit string
	truthful := func() bool {
		s := c.status()
		if s.Observer == "" {
			return true
		}
		for _, f := range c.findings() {
			check = f.Check
			culprit = c.contradiction(f, s)
			if culprit != "" {
				return false
			}
		}
		return true
	}
	if !within(5*time.Second, time.Second, truthful) {
		c.fail("doctor says that the check %s is ok, which is not true of %s", check, culprit)
	}
}

// onlyDoctorCanKnow reports whether every failing doctor check is one that status does not run and that the
// incident explains.
func (c *cluster) onlyDoctorCanKnow() bool {
	anyMachine := func(has func(*machine) bool) bool { return slices.ContainsFunc(c.machines, has) }
	oldKey := anyMachine(func(m *machine) bool { return m.oldKey })
	caused := map[string]bool{
		"connections_fail": !c.connected() || oldKey || anyMachine((*machine).hasBadLink),
		"keys_differ":      oldKey,
		"restart_fails":    anyMachine(func(m *machine) bool { return m.deleted }),
	}

	failed := slices.DeleteFunc(c.findings(), func(f doctor.Finding) bool { return !f.Fails() })
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(f doctor.Finding) bool { return !caused[f.Check] })
}

// findings returns the checks of doctor; none if no member responds.
func (c *cluster) findings() []doctor.Finding {
	_, output := c.tidalctl("doctor", "-o", "json")
	var report struct {
		Checks []doctor.Finding `json:"checks"`
	}
	// After a failed check, a summary follows the document.
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&report); err != nil && c.status().Observer != "" {
		c.fail("the output of doctor is not JSON: %v\n%s", err, output)
	}
	return report.Checks
}

// contradiction returns the name of a member whose actual state contradicts f, or "" if there is none.
func (c *cluster) contradiction(f doctor.Finding, s kit.Judged) string {
	if f.OK == nil || !*f.OK {
		return ""
	}
	leads := func(m *machine) bool { return s.Leader != nil && *s.Leader == m.name }
	votes := func(m *machine) bool {
		return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == m.name && r.Role == api.RoleVoter })
	}
	visibleVoter := func(m *machine) bool { return votes(m) && c.runs(m) && !m.unseen }
	otherClock := func(m *machine) bool {
		return slices.ContainsFunc(c.visible(), func(other *machine) bool { return isMember(s, other) && other.skew != m.skew })
	}
	readsInTime := s.Verdict.AcceptsWrites && !slices.ContainsFunc(c.machines, (*machine).slowed)

	has, known := map[string]func(*machine) bool{
		"no_leader":     func(m *machine) bool { return leads(m) && !c.runs(m) },
		"none_to_spare": func(m *machine) bool { return leads(m) && s.Verdict.CanLose == 0 && !s.Verdict.Healthy },
		"unreachable":   func(m *machine) bool { return votes(m) && !c.runs(m) },
		"not_ready":     func(m *machine) bool { return visibleVoter(m) && !c.passes(m, "/readyz") },
		"behind":        func(m *machine) bool { return visibleVoter(m) && c.ledger.lacksOldWrite(m, time.Minute) },
		"stuck_member":  func(m *machine) bool { return visibleVoter(m) && m.hangs },
		"restarts_often": func(m *machine) bool {
			return votes(m) && m.sickness == CrashLoop && len(c.Faults) == 1 && c.Voters >= 3
		},
		"disk_full":         func(m *machine) bool { return visibleVoter(m) && m.spent },
		"disk_low":          func(m *machine) bool { return c.runs(m) && m.spent },
		"clock_skew":        func(m *machine) bool { return c.runs(m) && otherClock(m) },
		"reload_failed":     func(m *machine) bool { return c.runs(m) && m.brokenKey },
		"shard_unavailable": func(m *machine) bool { return leads(m) && readsInTime && !c.ledger.shardsServe() },
	}[f.Check]
	if !known {
		return "" // No fault of the table has this symptom, or the symptom is a judgement that checkCured tests.
	}

	for _, m := range c.machines {
		if isMember(s, m) && has(m) {
			return m.name
		}
	}
	return ""
}
