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
		restarted: identityOf(m),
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

// memberIdentity identifies one data directory of a member. A member that starts with an empty one has a new incarnation at
// once, and gets a new id when it is admitted.
type memberIdentity struct{ name, id, incarnation string }

func identityOf(r api.Region) memberIdentity {
	m := memberIdentity{name: r.Name, id: r.ID}
	if r.Incarnation != nil {
		m.incarnation = *r.Incarnation
	}
	return m
}

// orEmptied returns c, which may be a condition of m's restart, extended to hold if m has come back with an empty data
// directory. Its boot count then starts again at 1, and it cannot become ready until a quorum admits it.
func (c Condition) orEmptied(m memberIdentity) Condition {
	isBootCount := strings.HasPrefix(c.text, "member="+m.name+":boot=")
	isReadiness := c.text == "member="+m.name+":ready"
	if !isBootCount && !isReadiness {
		return c
	}

	return Condition{text: c.text, allowsEmpty: true, holds: func(s api.Status) (bool, string) {
		for _, r := range s.Regions {
			if r.Name != m.name || !r.Reachable {
				continue
			}

			now := identityOf(r)
			hasNewID := m.id != "" && now.id != "" && now.id != m.id
			hasNewDirectory := now.incarnation != m.incarnation
			switch {
			case isBootCount && hasNewID:
				return true, m.name + " has joined again under a new id"
			case awaitsAdmission(s, r) && (isReadiness || hasNewDirectory):
				return true, m.name + " has an empty data directory, and waits for other voters"
			}
		}
		return c.holds(s)
	}}
}

// awaitsAdmission reports whether r runs with an empty data directory, and too few voters are up to admit it.
func awaitsAdmission(s api.Status, r api.Region) bool {
	// If no member with data responds, the status has no roster to compare r's directory with.
	isEmpty := s.ClusterID == "" || slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool {
		return x.Code == api.ReasonEmpty && x.Member == r.Name
	})
	return isEmpty && s.Quorum.Up < s.Quorum.Needed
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
