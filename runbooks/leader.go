package runbooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// StepLeaderBack names the step that returns leadership to the original leader at the end of every run. The
// operator may have chosen that member for its location, and a distant leader slows down every write.
const StepLeaderBack = "transfer leadership back"

const (
	// maxFailedTransfers limits the attempts that may have paused writes. A refusal pauses nothing, and does not count.
	maxFailedTransfers = 2
	// transferRetryPause is the time between two attempts.
	transferRetryPause = 2 * time.Second
	// transferGrace is how long a transfer in progress may continue after an interrupt.
	transferGrace = 2 * time.Second
)

// LeaderBack returns StepLeaderBack as an operator would run it by hand, for pages and dry runs.
func LeaderBack(leader string) Step {
	return Step{Name: StepLeaderBack, Command: promote(leader), Until: []string{"leader=" + leader}, Within: transferWithin}
}

// ReturnLeadership runs StepLeaderBack for an earlier run that could not, and reports whether leader is now the
// leader. Call it instead of Do; it uses only Status, Command, See and End.
func (r *Run) ReturnLeadership(ctx context.Context, leader string) bool {
	result := r.tryLeaderBack(ctx, leader, transferWithin)
	r.end(result)
	return !result.Warning
}

// endLeaderBack runs StepLeaderBack for the baseline's leader, even if interruptible was cancelled.
func (r *Run) endLeaderBack(interruptible context.Context) {
	// Wait only briefly if the operator wants to quit, or if an earlier step has already given up on a member.
	within := transferWithin
	restartFailed := !r.Book.Drill && r.report.Verdict != Pass
	if interruptible.Err() != nil || r.unrecovered || restartFailed {
		within = closingWithin
	}

	result := r.tryLeaderBack(context.WithoutCancel(interruptible), r.baseline.Leader, within)
	if result.Warning && !r.Book.Drill { // A drill goes on to compare the whole baseline.
		r.report.Changes = []string{result.Detail}
	}
	r.end(result)
}

// tryLeaderBack makes leader the leader again. A failure is only a warning, because the cluster works under
// any leader.
func (r *Run) tryLeaderBack(ctx context.Context, leader string, within time.Duration) Result {
	result := Result{Name: StepLeaderBack, Verdict: Pass, LimitMS: within.Milliseconds(), StartedAt: time.Now().UTC()}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	attempted, err := r.transferBack(ctx, leader)
	if attempted {
		result.Command = promote(leader)
	}

	switch {
	case err != nil:
		result.Warning = true
		result.Detail = err.Error()
	case attempted:
		result.Detail = leader + " is the leader again"
	default:
		result.Detail = leader + " is already the leader"
	}
	result.finish()
	return result
}

// transferBack promotes leader as soon as it can take over, and waits until the status confirms the transfer.
// attempted reports whether the command was run.
func (r *Run) transferBack(ctx context.Context, leader string) (attempted bool, _ error) {
	if leader == "" {
		return false, errors.New("the cluster had no leader at the start")
	}
	if err := plainText(leader); err != nil {
		return false, err
	}

	step := LeaderBack(leader)
	see := func(seen string) { r.See(step, seen) }
	giveUp := func(why string) error {
		return fmt.Errorf("could not return leadership to %s: %s; to retry: tidalctl promote %[1]s", leader, why)
	}
	decided := Condition{text: step.Name, holds: func(s api.Status) (bool, string) {
		action, why := decideTransfer(s, leader)
		return action != transferLater, why
	}}

	var lastFailure string
	failures := 0
	for {
		now, seen, err := Await(ctx, r.Status, []Condition{decided}, see)
		if err != nil {
			return attempted, giveUp(seen)
		}
		switch action, why := decideTransfer(now, leader); {
		case action == transferUnneeded:
			return attempted, nil
		case action == transferImpossible:
			return attempted, fmt.Errorf("could not return leadership: %s", why)
		case failures == maxFailedTransfers:
			return attempted, giveUp(lastFailure)
		}

		attempted = true
		err = r.Command(ctx, step.Command)
		if err == nil {
			if verdict, seen := r.wait(ctx, step); verdict != Pass {
				return attempted, giveUp("the status does not confirm the transfer (" + seen + ")")
			}
			return attempted, nil
		}

		_, lastFailure = r.judge(ctx, err)
		if failed, ok := errors.AsType[*CommandError](err); !ok || failed.Exit != exitcode.Refused {
			failures++
		}
		see(lastFailure)
		if client.Sleep(ctx, transferRetryPause) != nil {
			return attempted, giveUp(lastFailure)
		}
	}
}

// transferAction is the next thing to do in order to return leadership to a member.
type transferAction int

const (
	transferUnneeded transferAction = iota
	transferNow
	transferLater
	transferImpossible
)

// decideTransfer decides whether leadership can return to the named member, and explains any obstacle. It adds
// to the checks of "tidalctl promote", which lets an operator choose a member that would be a poor leader.
func decideTransfer(s api.Status, name string) (_ transferAction, why string) {
	if agreed, seen := leads(func(string) bool { return true })(s); !agreed {
		return transferLater, seen
	}
	i := slices.IndexFunc(s.Regions, func(m api.Region) bool { return m.Name == name })
	if i < 0 || s.Regions[i].Role == api.RoleRemoved {
		return transferImpossible, name + " is no longer a member"
	}
	m := s.Regions[i]

	// Slowness in the other stages may be caused by the current leader's distance.
	unwell := m.Progress != nil && m.Progress.Condition != api.ConditionWell
	slowLocally := unwell && (m.Progress.Stage == api.StageSync || m.Progress.Stage == api.StageApply)

	switch {
	case !m.Reachable:
		return transferLater, name + " does not respond"
	case *s.Leader == name:
		return transferUnneeded, ""
	case m.Role == api.RoleNonVoter:
		return transferImpossible, name + " is now a non-voter"
	case m.Role != api.RoleVoter:
		return transferLater, name + " is not a voter yet"
	case m.Warming:
		return transferLater, name + " is warming its read caches"
	case m.Partitioned || len(m.Faults) > 0:
		return transferLater, name + " is still partitioned"
	case m.Ready != nil && !*m.Ready:
		return transferLater, name + " is not ready"
	case doctor.Crashes(m):
		return transferLater, name + " is in a crash loop"
	case slowLocally:
		return transferLater, name + " is slow to store or apply writes"
	}
	return transferNow, "leader " + *s.Leader
}

// runCommand runs a step's command line, and lets a leadership transfer finish if ctx is cancelled. The members
// would complete the transfer anyway, possibly just after StepLeaderBack has found nothing to undo.
func (r *Run) runCommand(ctx context.Context, line string) error {
	args := strings.Fields(line)
	isTransfer := len(args) > 2 && line == promote(args[2])
	if !isTransfer {
		return r.Command(ctx, line)
	}

	lingering, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			_ = client.Sleep(lingering, transferGrace) // An error means that the command has returned.
		}
		cancel()
	})
	defer stop()

	return r.Command(lingering, line)
}
