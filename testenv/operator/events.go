package operator

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// event is a line of tidalctl events.
type event struct {
	api.Event
	about struct {
		Name       string `json:"name"`
		Condition  string `json:"condition"`
		Stage      string `json:"stage"`
		Reason     string `json:"reason"`
		DurationMS int64  `json:"duration_ms"`
	}
}

// events returns the events of these members, or of all that respond.
func (c *cluster) events(members ...string) (all []event) {
	_, output := c.tidalctl(append([]string{"events", "--limit", "1000", "-o", "json"}, members...)...)
	for lines := json.NewDecoder(strings.NewReader(output)); ; {
		var e event
		if lines.Decode(&e.Event) != nil || e.Kind == "" { // Notes or an error about members that do not respond follow.
			return all
		}
		if err := json.Unmarshal(e.Fields, &e.about); err != nil {
			c.fail("the fields of %s are %s: %v", e.Kind, e.Fields, err)
		}
		all = append(all, e)
	}
}

// checkEvents checks the events recorded during an unresolved incident. They must identify the affected
// member, blame no other, and never claim that a member lost contact with itself.
func (c *cluster) checkEvents() {
	all := c.events()
	for _, e := range all {
		if e.Kind == "leader_lost" && e.about.Name == e.Member && strings.Contains(e.Text, "lost contact") {
			c.fail("an event of %s says: %s", e.Member, e.Text)
		}
	}

	// With several faults, the member that would record one of them may be the victim of another.
	if len(c.Faults) != 1 || c.Voters < 3 {
		return
	}
	fault, victim := c.Faults[0].Kind, c.machines[c.Faults[0].Machine]

	told := slices.ContainsFunc(all, func(e event) bool { return tells(e, fault, victim) })
	isUnhealthy := victim.hangs || victim.filled && victim.spent || c.needsAdvice(victim) || !victim.running
	onlyLags := fault == ThinLink && c.Faults[0].Machine >= c.Voters // The lag of a non-voter is not an incident.
	if isUnhealthy && !victim.removed && !onlyLags && !told {
		c.fail("no event tells that %s has the fault %s:\n%s", victim.name, fault, describe(all))
	}

	for _, e := range all {
		ownMachine := e.about.Stage == api.StageSync || e.about.Stage == api.StageApply || e.about.Condition == api.TroubleUnsteady
		if e.Kind == "trouble_begun" && ownMachine && e.about.Name != victim.name && victim.sickness != "" && !c.site.RealTime() {
			c.fail("%s has the fault %s, and an event says: %s", victim.name, fault, e.Text)
		}
	}
}

// tells reports whether e describes the given fault on m.
func tells(e event, fault Kind, m *machine) bool {
	if fault == DiskFails {
		return e.Kind == "quarantined" && e.Member == m.name
	}
	if e.about.Name != m.name {
		return false
	}

	trouble := e.Kind == "trouble_begun"
	switch fault {
	case DiskHangs, SlowSyncs:
		return trouble && e.about.Stage == api.StageSync
	case ReadsHang:
		return trouble && e.about.Stage == api.StageApply
	case CrashLoop:
		return trouble && e.about.Condition == api.TroubleUnsteady || e.Kind == "peer_lost"
	case DiskFull:
		return trouble && e.about.Condition == api.TroubleDiskFull
	}
	return trouble || e.Kind == "peer_lost" && !m.running
}

func describe(events []event) (text string) {
	for _, e := range events {
		text += e.At.Format("15:04:05 ") + e.Member + " " + e.Kind + ": " + e.Text + "\n"
	}
	return text
}
