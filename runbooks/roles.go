package runbooks

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// namesRoles reports whether text has a placeholder whose value depends on which member led at the start of the drill.
func namesRoles(text string) bool {
	text = strings.ReplaceAll(text, "{"+leaderNow, "")
	return slices.ContainsFunc([]string{"{leader", "{follower", "{minority}"}, func(p string) bool { return strings.Contains(text, p) })
}

// newLeader returns the current status and its leader, if that is not the leader for which the steps were planned.
func (r *Run) newLeader(ctx context.Context) (_ api.Status, leader string) {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()

	// Without a status, the step itself will fail and say why.
	now, err := r.Status(ctx)
	planned := r.exposure.cluster.Leader
	if err != nil || now.Leader == nil || planned == nil || *now.Leader == *planned {
		return now, ""
	}
	return now, *now.Leader
}

// replan plans the steps again if leadership has moved while the application was starting. It leaves them for checkRoles
// to refuse if the load or a probe is already using the earlier roles.
func (r *Run) replan(ctx context.Context, steps []Step) []Step {
	isBound := namesRoles(r.Book.Load.Command) || slices.ContainsFunc(r.Book.Probes, func(p Probe) bool { return namesRoles(p.Command) })
	if isBound || r.report.Verdict != Pass {
		return steps
	}

	now, leader := r.newLeader(ctx)
	if leader == "" {
		return steps
	}
	replanned, err := r.Book.Steps(now, r.Args)
	if err != nil {
		return steps
	}

	r.exposure.cluster = now
	r.baseline.Leader = leader
	return replanned
}

// checkRoles returns an error if s is the drill's first fault, and its placeholders no longer name members with those roles.
// After that, the drill's own faults may move leadership.
func (r *Run) checkRoles(ctx context.Context, s Step) error {
	if !r.Book.Drill || r.hasActed || s.kind() != KindFault {
		return nil
	}

	r.hasActed = true
	if !s.namesRoles {
		return nil
	}
	if _, leader := r.newLeader(ctx); leader != "" {
		return fmt.Errorf("the step was planned for the leader %s, but %s leads now; run the drill again", *r.exposure.cluster.Leader, leader)
	}
	return nil
}
