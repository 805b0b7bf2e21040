package runbooks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// partition describes the network fault that a built-in drill injects.
type partition struct {
	victims string // placeholder for the affected members
	flags   string // extra flags for "tidalctl partition"
	does    string // step name, with %s for the member
}

// partitions returns the built-in network faults, keyed by drill name.
func partitions() map[string]partition {
	return map[string]partition{
		"leader-loss":  {victims: "{leader}", does: "cut %s off"},
		"minority-cut": {victims: "{minority}", does: "cut %s off"},
		"one-way-cut":  {victims: "{leader}", flags: " --one-way=in", does: "let %s receive nothing"},
		"slow-link":    {victims: "{follower}", flags: " --delay 200ms", does: "slow %s down"},
	}
}

func (p partition) keepsLeader() bool { return p.victims != "{leader}" }

func (p partition) command(victims, duration string) string {
	return fmt.Sprintf("tidalctl partition --isolate %s%s --for %s --keep-quorum --confirm=%[1]s", victims, p.flags, duration)
}

// step returns the drill's main step, which runs whether or not there are probes.
func (p partition) step(name string) Step {
	s := Step{Name: name, Command: p.command(p.victims, "{duration}"), Until: []string{"leader!={leader}"}, Writes: enough, AnyRate: true, Within: cutWithin}
	if p.keepsLeader() {
		s.Until = []string{"leader={leader}"}
		s.Writes = 5 * enough
	}
	return s
}

const (
	// transferWithin is the timeout for a leadership transfer.
	transferWithin = 30 * time.Second
	// roundWithin is longer than cutWithin, because a round tests the application and not the speed of the cluster.
	roundWithin = faultFor / 2
)

// rounds returns steps that repeat the fault on each member that the main step did not affect, because the
// probed application may depend on any of them.
//
// No round is more disruptive than the main step. Each starts from a healthy cluster and targets a single
// member other than the leader, so writes never wait for an election.
func (p partition) rounds(s api.Status, a Args) (steps []Step, err error) {
	victims, err := replace(p.victims, values{began: s, now: s}.of)
	if err != nil {
		return nil, err
	}

	last := victims
	for _, m := range leaderLast(s) {
		if !m.Reachable || slices.Contains(strings.Split(victims, ","), m.Name) {
			continue
		}
		if err := plainText(m.Name); err != nil {
			return nil, err
		}

		steps = append(steps, healAfter(last))
		if m.Role == api.RoleVoter && (m.IsLeader || !p.keepsLeader()) {
			steps = append(steps, leadershipAwayFrom(m.Name))
		}
		steps = append(steps, p.round(m, a.forProbes))
		last = m.Name
	}
	return steps, nil
}

// round returns the step that injects the fault into m.
func (p partition) round(m api.Region, hold time.Duration) Step {
	return Step{
		Name:    fmt.Sprintf(p.does, m.Name) + ", for the probes",
		Command: p.command(m.Name, durationText(faultFor+hold)),
		Until:   []string{"leader!=" + m.Name}, Writes: enough, AnyRate: true, Within: roundWithin, Hold: hold,
		// A drill without probes leaves non-voters alone, so they may lack drills.enabled.
		optional: m.Role != api.RoleVoter,
	}
}

func healAfter(victims string) Step {
	return Step{Name: "end the fault of " + victims, Command: "tidalctl heal --all", Until: []string{"healthy"}, Within: steadyWithin, spreads: true}
}

// leadershipAwayFrom returns a step that does nothing unless the member is the leader when it begins. If the transfer fails, the next
// round causes an election.
func leadershipAwayFrom(member string) Step {
	step := Step{Name: "let another member than " + member + " lead", Within: transferWithin, optional: true}
	step.Late = func(now api.Status) (Step, error) {
		leader, followers, err := roster(now)
		if err != nil || leader.Name != member {
			return Step{}, err
		}

		successor := doctor.Successor(&now)
		if successor == member {
			successor = ""
		}
		successor = cmp.Or(successor, followers[0].Name)
		return Step{Command: promote(successor), Until: []string{"leader!=" + member}}, plainText(successor)
	}
	return step
}

func promote(member string) string { return "tidalctl promote " + member + " --yes" }
