package runbooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Verdict is the outcome of a step or of a run.
type Verdict string

// The verdicts, best first: the worst one of the steps is that of the run.
const (
	Skipped      Verdict = "skipped" // not reached
	Pass         Verdict = "pass"
	Inconclusive Verdict = "inconclusive" // what was to be tested did not happen
	Aborted      Verdict = "aborted"
	Fail         Verdict = "fail"
	FaultsRemain Verdict = "faults_remain"
)

// Compare is negative if v is better than other, and positive if it is worse.
func (v Verdict) Compare(other Verdict) int {
	order := []Verdict{Skipped, Pass, Inconclusive, Aborted, Fail, FaultsRemain}
	return slices.Index(order, v) - slices.Index(order, other)
}

// Exit is the exit code of a run with this verdict.
func (v Verdict) Exit() int {
	switch v {
	case Pass:
		return ctl.ExitOK
	case Inconclusive:
		return ctl.ExitInconclusive
	case Aborted:
		return ctl.ExitDrillAborted
	case FaultsRemain:
		return ctl.ExitFaultsRemain
	}
	return ctl.ExitDrillFailed
}

// Judge returns the verdict on a step from the exit code of its command. A command that was refused, or that reached
// no member, had no effect to judge. Any other failure is one of the cluster, or of the operator's script.
func Judge(exit int) Verdict {
	switch exit {
	case ctl.ExitOK:
		return Pass
	case ctl.ExitInterrupted, ctl.ExitTerminated:
		return Aborted
	case ctl.ExitPartial, ctl.ExitAuth, ctl.ExitNotFound, ctl.ExitRefused, ctl.ExitUnreachable, ctl.ExitUnknown,
		ctl.ExitInconclusive, ctl.ExitFaultsRemain, ctl.ExitUsage, ctl.ExitBug, ctl.ExitConfig,
		126, 127: // the shell: it cannot be run, it does not exist
		return Inconclusive
	}
	return Fail
}

// CommandError is a command that did not end with 0.
type CommandError struct {
	Exit int
	Why  string
	// Until is when the faults end that the command left behind; nil: it did not say.
	Until *time.Time
}

func (e *CommandError) Error() string { return fmt.Sprintf("exit %d: %s", e.Exit, e.Why) }

// Result is what came of one step.
type Result struct {
	Name    string  `json:"name"`
	Command string  `json:"command"` // empty: it only waited
	Verdict Verdict `json:"verdict"`
	Detail  string  `json:"detail"` // what was seen last
	TookMS  int64   `json:"took_ms"`
	LimitMS int64   `json:"limit_ms"`
}

// Report is what came of a run.
type Report struct {
	Name      string    `json:"name"`
	Verdict   Verdict   `json:"verdict"`
	StartedAt time.Time `json:"started_at"`
	TookMS    int64     `json:"took_ms"`
	Steps     []Result  `json:"steps"`
	// Writes are those of the clients; null: there were none.
	Writes *Count `json:"writes"`
	// FaultsUntil is when the last fault that may remain ends automatically; null: none remains.
	FaultsUntil *time.Time `json:"faults_until"`
}

// Decisive is the index in Steps of the step that decided the verdict: the first that has the worst one.
func (r Report) Decisive() int {
	worst := 0
	for i, s := range r.Steps {
		if s.Verdict.Compare(r.Steps[worst].Verdict) > 0 {
			worst = i
		}
	}
	return worst
}

// Planned is the report of a run that has not begun.
func Planned(b Runbook, steps []Step) Report {
	r := Report{Name: b.Name, Verdict: Skipped, StartedAt: time.Now().UTC(), Steps: []Result{}}
	for _, s := range steps {
		r.Steps = append(r.Steps, s.skipped())
	}
	return r
}

func (s Step) skipped() Result {
	return Result{Name: s.Name, Command: s.Command, Verdict: Skipped, LimitMS: s.Within.Milliseconds()}
}

// Writes are clients that write until they are audited.
type Writes interface {
	// Acknowledged returns how many writes were acknowledged so far.
	Acknowledged() uint64
	// Audit ends the clients and compares what every member counts with what was acknowledged.
	Audit(context.Context) (Count, error)
}

// Run carries a runbook out, once.
type Run struct {
	Book Runbook
	Args Args
	// Limit replaces that of each step, and of the wait for a healthy cluster before them. 0: it does not.
	Limit time.Duration

	Status func(context.Context) (api.Status, error)
	// Command runs a command line. Errors: *CommandError, or one that says why it was not run.
	Command func(ctx context.Context, line string) error
	// Write starts the clients of a drill.
	Write func(context.Context) (Writes, error)

	See func(s Step, seen string) // receives what a step sees while it waits
	End func(Result)              // receives what came of each step
	// Planned receives the names of the steps that follow once the cluster was found healthy. It may be nil.
	Planned func(names []string)
	// Calm is how long the clients of a drill write undisturbed before its steps and after them, so that a chart has something to
	// compare the fault with. 0: the steps begin at once.
	Calm time.Duration

	clients Writes    // nil: none write
	until   time.Time // when the faults end of which the last command said that they may remain
	report  Report
}

// The limits of what a run does around the steps.
const (
	// steadyWithin is longer than the faults of a built-in drill last, so one that was killed delays the next
	// one and does not fail it.
	steadyWithin = 45 * time.Second
	cleanWithin  = 15 * time.Second
	auditWithin  = 15 * time.Second
	// perItem is the additional time to write, or to audit, each of Runbook.Items.
	perItem = 250 * time.Millisecond
)

// Do carries the runbook out, if the cluster is healthy. Whatever happens, and also when ctx ends, it ends the faults
// that the steps caused.
func (r *Run) Do(ctx context.Context) Report {
	start := time.Now()
	r.report = Report{Name: r.Book.Name, Verdict: Pass, StartedAt: start.UTC(), Steps: []Result{}}
	r.run(ctx)
	r.report.TookMS = time.Since(start).Milliseconds()
	return r.report
}

func (r *Run) run(ctx context.Context) {
	before := r.try(ctx, r.limited(healthyWithin(StepHealthy, steadyWithin)))
	if before.Verdict == Fail {
		before.Verdict = Inconclusive // nothing was done yet
	}
	if r.end(before); before.Verdict != Pass {
		return
	}
	steps, err := r.plan(ctx)
	if err != nil {
		r.end(Result{Name: "plan the steps", Verdict: Inconclusive, Detail: err.Error(), LimitMS: cleanWithin.Milliseconds()})
		return
	}
	if r.Book.Drill && r.Calm > 0 {
		steps = append([]Step{r.calm("clients write")}, steps...)
	}
	r.announce(steps)
	for _, s := range steps {
		s = r.limited(s)
		if r.report.Verdict == Pass {
			r.end(r.try(ctx, s))
		} else {
			r.end(s.skipped())
		}
	}
	if r.Book.Drill {
		r.settle(context.WithoutCancel(ctx))
	}
}

// The names of the steps that every run, or every drill, has around those of its plan.
const (
	StepHealthy      = "the cluster is healthy"
	StepHeal         = "no fault remains"
	StepHealthyAgain = "the cluster is healthy again"
	StepAudit        = "no acknowledged write is lost"

	stepCalmAgain = "clients write again"
)

// announce passes the names of the planned steps, and of those that settle adds, to Planned.
func (r *Run) announce(steps []Step) {
	if r.Planned == nil {
		return
	}
	var names []string
	for _, s := range steps {
		names = append(names, s.Name)
	}
	if r.Book.Drill {
		if r.Book.Fault > 0 {
			names = append(names, StepHeal)
		}
		if names = append(names, StepHealthyAgain); r.Calm > 0 {
			names = append(names, stepCalmAgain)
		}
		names = append(names, StepAudit)
	}
	r.Planned(names)
}

// calm returns a step in which nothing happens but the writes of the clients.
func (r *Run) calm(name string) Step {
	return Step{Name: name, Within: r.Calm + cleanWithin, Do: func(ctx context.Context) error {
		return client.Sleep(ctx, r.Calm)
	}}
}

func (r *Run) limited(s Step) Step {
	if r.Limit > 0 {
		s.Within = r.Limit
	}
	return s
}

// plan reads the status, makes the steps of it and starts the clients.
func (r *Run) plan(ctx context.Context) ([]Step, error) {
	ctx, cancel := context.WithTimeout(ctx, cleanWithin+time.Duration(r.Book.Items)*perItem)
	defer cancel()
	s, err := r.Status(ctx)
	if err != nil {
		return nil, err
	}
	steps, err := r.Book.Plan(s, r.Args)
	if err == nil && r.Book.Drill {
		r.clients, err = r.Write(ctx)
	}
	return steps, err
}

// settle ends a drill: no fault remains, the cluster is healthy again, and no acknowledged write is lost.
func (r *Run) settle(ctx context.Context) {
	if r.Book.Fault > 0 {
		r.until = time.Now().Add(r.Book.Fault)
		healed := r.try(ctx, Step{Name: StepHeal, Command: "tidalctl heal --all", Within: cleanWithin})
		if healed.Verdict != Pass {
			healed.Verdict, r.report.FaultsUntil = FaultsRemain, new(r.until.UTC())
		}
		r.end(healed)
	}
	if v := r.report.Verdict; v == Pass || v == Fail {
		r.end(r.try(ctx, healthyWithin(StepHealthyAgain, steadyWithin)))
	}
	if r.report.Verdict == Pass && r.Calm > 0 {
		r.end(r.try(ctx, r.calm(stepCalmAgain)))
	}
	start := time.Now()
	within := auditWithin + time.Duration(r.Book.Items)*perItem
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	count, err := r.clients.Audit(ctx)
	result := Result{Name: StepAudit, Verdict: count.verdict(), Detail: count.String(), TookMS: time.Since(start).Milliseconds(), LimitMS: within.Milliseconds()}
	if err != nil {
		result.Verdict, result.Detail = Inconclusive, err.Error()
	}
	r.report.Writes = &count
	r.end(result)
}

func healthyWithin(name string, limit time.Duration) Step {
	return Step{Name: name, Until: []string{"healthy"}, Within: limit}
}

// try runs one step to its end.
func (r *Run) try(ctx context.Context, s Step) Result {
	start := time.Now()
	limited, cancel := context.WithTimeout(ctx, s.Within)
	defer cancel()
	result := Result{Name: s.Name, Command: s.Command, Verdict: Pass, LimitMS: s.Within.Milliseconds()}
	switch {
	case s.Do != nil:
		err := s.Do(limited)
		if result.Verdict, result.Detail = r.judge(limited, err); errors.Is(err, context.DeadlineExceeded) {
			result.Detail = err.Error() // it says what it waited for
		}
	case s.Command != "":
		result.Verdict, result.Detail = r.judge(limited, r.Command(limited, s.Command))
	}
	if result.Verdict == Pass {
		result.Verdict, result.Detail = r.wait(limited, s)
	}
	if result.Verdict != Pass && ctx.Err() != nil {
		result.Verdict = Aborted
	}
	result.TookMS = time.Since(start).Milliseconds()
	return result
}

// judge returns the verdict on the action of a step, which has returned err.
func (r *Run) judge(ctx context.Context, err error) (Verdict, string) {
	failed, ok := errors.AsType[*CommandError](err)
	switch {
	case err == nil:
		return Pass, ""
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return Fail, "the command did not end in time"
	case ctx.Err() != nil:
		return Aborted, context.Cause(ctx).Error()
	case !ok:
		return Inconclusive, err.Error()
	}
	if failed.Until != nil {
		r.until = *failed.Until
	}
	return Judge(failed.Exit), failed.Why
}

// wait waits for the conditions of a step and then for its writes.
func (r *Run) wait(ctx context.Context, s Step) (Verdict, string) {
	var conditions []Condition
	for _, text := range s.Until {
		c, err := ParseCondition(text)
		if err != nil {
			return Inconclusive, text + ": " + err.Error()
		}
		conditions = append(conditions, c)
	}
	see := func(seen string) { r.See(s, seen) }
	seen := ""
	if len(conditions) > 0 {
		var err error
		unreached := false // the last look reached no endpoint, as when a forwarded port is gone
		look := func(ctx context.Context) (api.Status, error) {
			s, err := r.Status(ctx)
			if ctx.Err() == nil {
				_, unreached = errors.AsType[*client.UnreachableError](err)
			}
			return s, err
		}
		if _, seen, err = Await(ctx, look, conditions, see); err != nil && ctx.Err() == nil {
			return Inconclusive, err.Error()
		} else if err != nil && unreached {
			return Inconclusive, "tidalctl cannot reach the cluster: " + seen
		} else if err != nil {
			return Fail, seen
		}
	}
	if s.Writes == 0 || r.clients == nil {
		return Pass, seen
	}
	for from := r.clients.Acknowledged(); ; {
		acknowledged := r.clients.Acknowledged() - from
		if acknowledged >= s.Writes {
			return Pass, seen
		}
		select {
		case <-ctx.Done():
			seen = fmt.Sprintf("%s; clients got %d of %d writes acknowledged", seen, acknowledged, s.Writes)
			if l, ok := r.clients.(*ledger); ok && len(l.unreached) > 0 { // these may have taken writes
				return Inconclusive, seen + "; tidalctl cannot reach " + strings.Join(l.unreached, ", ")
			}
			return Fail, seen
		case <-time.After(pollInterval / 10):
		}
	}
}

// end adds what came of a step.
func (r *Run) end(result Result) {
	r.report.Steps = append(r.report.Steps, result)
	if result.Verdict.Compare(r.report.Verdict) > 0 {
		r.report.Verdict = result.Verdict
	}
	r.End(result)
}
