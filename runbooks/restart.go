package runbooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// restartWithin is how long a member may take to come back, in addition to Args.Down.
const restartWithin = 2 * time.Minute

// RestartSteps returns the steps that restart m alone, as predicted. Unlike a rolling restart, they require nothing of the
// other members.
func RestartSteps(m api.Region, predicted forecast.Restart, a Args) (steps []Step, _ error) {
	if err := errors.Join(plainText(m.Name), plainText(hostOf(m))); err != nil {
		return nil, err
	}
	if predicted.Successor != "" {
		steps = append(steps, transferAway(m.Name, predicted.Successor))
	}

	// A member that does not respond has no known boot count, so any response counts.
	var boot uint64
	if m.BootEpoch != nil {
		boot = *m.BootEpoch
	}
	restart := Step{
		Name: "restart " + m.Name, Command: a.Restart(m),
		Until: []string{fmt.Sprintf("member=%s:boot=%d", m.Name, boot+1)}, Within: restartWithin + a.Down,
		restarted: memberIdentity{name: m.Name, id: m.ID},
	}
	if predicted.CanServe {
		restart.Until = append(restart.Until, "member="+m.Name+":ready")
	}

	// A repair cannot collide with another operator's change, and a cluster without a quorum could not record the drain.
	if !predicted.IsRepair {
		restart.Stops = m.Name
	}
	return append(steps, restart), nil
}

// memberIdentity identifies one data directory of a member. A member that starts with an empty one gets a new id.
type memberIdentity struct{ name, id string }

// orReplaced returns c, extended to hold if c waits for a boot count of m and m responds under a new id. Boot counts start
// again at 1 in a new data directory.
func (c Condition) orReplaced(m memberIdentity) Condition {
	isBootCount := strings.HasPrefix(c.text, "member="+m.name+":boot=")
	if m.id == "" || !isBootCount {
		return c
	}

	isReplacement := func(r api.Region) bool {
		hasNewID := r.ID != "" && r.ID != m.id
		return r.Name == m.name && r.Reachable && hasNewID
	}
	return Condition{text: c.text, holds: func(s api.Status) (bool, string) {
		if slices.ContainsFunc(s.Regions, isReplacement) {
			return true, m.name + " has joined again under a new id"
		}
		return c.holds(s)
	}}
}

// transferAway returns the step that transfers leadership from a leader that is about to be stopped.
func transferAway(leader, successor string) Step {
	return Step{
		Name: "transfer leadership to " + successor, Command: promote(successor),
		Until: []string{"leader=" + successor}, Within: 30 * time.Second, Stops: leader,
	}
}

// DoNow is like Do for steps that the caller has planned and checked, and does not wait for a healthy cluster. It
// ends by returning leadership to leader, unless that is empty.
func (r *Run) DoNow(ctx context.Context, steps []Step, leader string) Report {
	start := time.Now()
	r.report = Report{Name: r.Book.Name, Verdict: Pass, StartedAt: start.UTC(), Steps: []Result{}}
	r.doSteps(ctx, steps)

	if leader != "" {
		r.baseline.Leader = leader
		r.endLeaderBack(ctx)
	}
	r.report.TookMS = time.Since(start).Milliseconds()
	return r.report
}
