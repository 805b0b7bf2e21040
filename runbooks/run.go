package runbooks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/runbooks/faults"

	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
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
		return exitcode.OK
	case Inconclusive:
		return exitcode.Inconclusive
	case Aborted:
		return exitcode.DrillAborted
	case FaultsRemain:
		return exitcode.FaultsRemain
	}
	return exitcode.DrillFailed
}

// Judge returns the verdict on a step from the exit code of its command. A command that was refused, or that reached
// no member, had no effect to judge. Any other failure is one of the cluster, or of the operator's script.
func Judge(exit int) Verdict {
	switch exit {
	case exitcode.OK:
		return Pass
	case exitcode.Interrupted, exitcode.Terminated:
		return Aborted
	case exitcode.Partial, exitcode.Auth, exitcode.NotFound, exitcode.Refused, exitcode.Unreachable, exitcode.Unknown,
		exitcode.Inconclusive, exitcode.FaultsRemain, exitcode.Usage, exitcode.Bug, exitcode.Config,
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
	LimitMS int64   `json:"limit_ms"` // 0 for a limit, a probe or the load, whose Detail has the values
	Kind    Kind    `json:"kind,omitempty"`
	// StartedAt and EndedAt are absent if the step was not reached.
	StartedAt time.Time `json:"started_at,omitzero"`
	EndedAt   time.Time `json:"ended_at,omitzero"`
	// Warning is set if the step lets the drill pass, but Detail needs the operator's attention.
	Warning bool `json:"warning,omitempty"`
}

// finish records that the step ends now.
func (r *Result) finish() {
	r.EndedAt = time.Now().UTC()
	r.TookMS = r.EndedAt.Sub(r.StartedAt).Milliseconds()
}

// addDetail appends a clause to the detail. The clause may be empty.
func (r *Result) addDetail(clause string) {
	if r.Detail != "" && clause != "" {
		r.Detail += "; "
	}
	r.Detail += clause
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
	// FaultsUntil is when the last fault that may remain ends automatically; null: none remains, except those
	// whose undo command has failed.
	FaultsUntil *time.Time `json:"faults_until"`
	// Criteria are the probes and the limits with their measured values. Each is also one of Steps, before the audit.
	Criteria []Criterion `json:"criteria,omitempty"`
	// Series is what the clients experienced over time, in at most MaxIntervals intervals; absent: they were not measured.
	Series []Interval `json:"series,omitempty"`
	// Probes are the results of the probes over time.
	Probes []ProbeSeries `json:"probes,omitempty"`
	// StoppedBy names the limit, probe or other result for which the drill stopped its steps at StoppedAt; absent: it did not.
	StoppedBy string    `json:"stopped_by,omitempty"`
	StoppedAt time.Time `json:"stopped_at,omitzero"`
	// Changes say how the cluster differs from what the drill found; absent: it does not. A rolling restart
	// reports only a failure to return leadership.
	Changes []string `json:"changes,omitempty"`
	// Evidence is the directory in which the caller has kept the logs of the run; absent: there is none.
	Evidence string `json:"evidence,omitempty"`
	// Faults are the periods in which the cluster's status showed the partitions and stopped members of the steps.
	Faults []FaultPeriod `json:"faults,omitempty"`
	// StalledMS is for how long the machine did not run the drill; absent: no delay reached 200 ms.
	StalledMS int64 `json:"stalled_ms,omitempty"`
}

// Decisive is the index in Steps of the step that decided the verdict: of those with the worst one, the step that
// stopped the drill, or else the first.
func (r Report) Decisive() int {
	worst := 0
	for i, s := range r.Steps {
		order := s.Verdict.Compare(r.Steps[worst].Verdict)
		judged := s.Verdict == Fail || s.Verdict == Inconclusive && (s.Kind == KindLimit || s.Kind == KindProbe)
		stopped := judged && r.StoppedBy != "" && s.Name == r.StoppedBy
		if order > 0 || order == 0 && stopped {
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
	return Result{Name: s.Name, Command: s.Command, Verdict: Skipped, LimitMS: (s.Within + s.Hold).Milliseconds()}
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
	// Drain records that a step is about to stop a member, once the other operators' drains allow that. see receives what it
	// is waiting for. It may be nil.
	Drain func(ctx context.Context, member string, see func(string)) (Drain, error)
	// Reserve drains a member that a drill's fault is about to affect, whatever else is drained, until release is called. The
	// drain's holder must be Owner.Tag. It is nil if no one else uses the cluster.
	Reserve func(ctx context.Context, member string) (release func(), _ error)
	// Operator is who runs the drill, as in api.Drain.By.
	Operator string
	// Write starts the clients of a drill.
	Write func(context.Context) (Writes, error)
	// Beside runs the command line of a load or a probe in dir, and returns when all its processes have ended. Errors: those of
	// Command. It may be nil if the drill has neither.
	Beside func(ctx context.Context, line, dir string) error
	// Repair starts and resumes the members that the steps have killed or paused; nil: the cluster is not the drill's own.
	Repair func(context.Context) error
	// Relieve ends partitions and local faults as soon as a drill stops. It runs at the same time as Command, and the drill
	// verifies its effect later. nil: these faults end only after the undo commands.
	Relieve func(context.Context)
	// Effects returns what a command line does to a cluster with these members, which tells how long its faults last. nil: each
	// fault is assumed to last until the end of the steps.
	Effects func(line string, members []string) []harm.Effect
	// Owner tells the drill's partitions from those of others. Command must pass it on in faults.EnvOwner. If it is zero, or
	// if Effects is nil, the drill does not verify its faults.
	Owner faults.Owner
	// Journal may be nil.
	Journal Journal
	// OriginalLeader returns the member that should lead after a run that begins with the given status. If it is
	// nil, leadership returns to the leader in that status.
	OriginalLeader func(api.Status) string

	See func(s Step, seen string) // receives what a step sees while it waits
	End func(Result)              // receives what came of each step
	// Planned receives the names of the steps that follow once the cluster was found healthy. It may be nil.
	Planned func(names []string)
	// Calm is how long the clients of a drill write undisturbed before its steps and after them, so that a chart has something to
	// compare the fault with. 0: the steps begin at once.
	Calm time.Duration

	clients Writes    // nil: none write
	beside  *beside   // nil: there is no load and no probe
	began   bool      // the first step of the plan has begun
	until   time.Time // when the faults end of which the last command said that they may remain
	report  Report
	// sawWarming is set when a step that waits sees a member that is warming its caches.
	sawWarming bool

	members     []string // their names
	stalls      stalls
	exposure    exposure
	verifier    verifier
	reserved    reservations
	hasActed    bool // a step has run a command that may disturb the cluster
	stepsBegan  time.Time
	faultsEnded time.Time // with the last step

	baseline    Baseline
	undos       []Undo  // of the steps that have begun
	notUndone   []Undo  // those that have failed
	breach      *breach // nil: the drill has not stopped itself
	aborted     bool    // the steps were interrupted
	unrecovered bool    // the cluster has not recovered from the steps in time
}

// The limits of what a run does around the steps.
const (
	// steadyWithin is longer than the faults of a built-in drill last, so one that was killed delays the next
	// one and does not fail it.
	steadyWithin = 45 * time.Second
	cleanWithin  = 15 * time.Second
	// requestWithin is how long a request may take that prepares or audits the clients, with its repetitions.
	requestWithin = 15 * time.Second
	// clientsWithin bounds all those requests together. There are hundreds of them in a large cluster, whose members may be far apart.
	clientsWithin = 5 * time.Minute
	// perItem is the additional time to write, or to audit, each of Runbook.Items.
	perItem = 250 * time.Millisecond
)

// Do carries the runbook out, if the cluster is healthy. Whatever happens, and also when ctx ends, it runs the undo commands
// of the steps that have begun, ends their faults and transfers leadership back.
// A drill stops its steps as soon as it has exceeded a limit or a probe.
func (r *Run) Do(ctx context.Context) Report {
	start := time.Now()
	r.report = Report{Name: r.Book.Name, Verdict: Pass, StartedAt: start.UTC(), Steps: []Result{}}
	r.Args.Hold = r.Book.Hold(r.Args.Hold)
	if r.Book.Drill {
		stop := r.stalls.watch(ctx)
		defer stop()
	}

	r.run(ctx)
	r.report.StalledMS = r.stalls.sum().Milliseconds()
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
	r.awaitOtherRuns(ctx)
	steps, err := r.plan(ctx)
	if err != nil {
		r.end(Result{Name: "plan the steps", Verdict: Inconclusive, Detail: err.Error(), LimitMS: cleanWithin.Milliseconds()})
		return
	}
	defer r.beside.stop()
	var first []Step
	if r.beside != nil {
		first = append(first, Step{Name: StepBeside, Within: cmp.Or(r.Book.StartWithin, r.Limit, DefaultStartWithin), Do: r.beside.start})
	}
	if r.Book.Drill && r.Calm > 0 {
		first = append(first, r.calm("clients write"))
	}
	r.announce(slices.Concat(first, steps))
	for _, s := range first {
		if r.report.Verdict != Pass {
			r.end(s.skipped())
			continue
		}
		result := r.try(ctx, s)
		if result.Verdict == Fail {
			result.Verdict = Inconclusive // nothing was done yet
		}
		r.end(result)
	}

	if len(first) > 0 {
		steps = r.replan(ctx, steps)
	}
	if r.Journal != nil {
		r.Journal.Begin(r.baseline)
	}
	r.doSteps(ctx, steps)
	if r.Book.Drill {
		r.settle(ctx)
	} else {
		r.endLeaderBack(ctx)
	}
}

// The names of the steps that every run, or every drill, has around those of its plan.
const (
	StepHealthy      = "the cluster is healthy"
	StepHeal         = "no fault remains"
	StepHealthyAgain = "the cluster is healthy again"
	StepAsFound      = "the cluster is as it was found"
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
	if r.verifies() {
		names = append(names, StepFaults)
	}
	for _, s := range slices.Backward(steps) {
		if s.Undo != "" {
			names = append(names, undoName(s.Name))
		}
	}
	if r.Book.Drill {
		if r.Book.Fault > 0 {
			names = append(names, StepHeal)
		}
		if names = append(names, StepHealthyAgain); r.Calm > 0 {
			names = append(names, stepCalmAgain)
		}
		if _, ok := r.clients.(Metered); ok {
			for _, c := range r.Book.Limits.judge(Measurement{}) {
				names = append(names, c.Name)
			}
		}
		if names = append(names, r.beside.names()...); r.Book.Linearizable {
			names = append(names, StepLinearizable)
		}
		names = append(names, StepLeaderBack, StepAsFound, StepAudit)
	} else {
		names = append(names, StepLeaderBack)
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
	if r.Limit > 0 && s.acts() {
		s.Within = r.Limit
	}
	return s
}

// plan reads the status, makes the steps of it and starts the clients.
func (r *Run) plan(ctx context.Context) ([]Step, error) {
	reading, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	s, err := r.Status(reading)
	if err != nil {
		return nil, err
	}
	r.baseline = baselineOf(s)
	if r.OriginalLeader != nil {
		r.baseline.Leader = r.OriginalLeader(s)
	}
	r.exposure.cluster = s
	for _, m := range s.Regions {
		r.members = append(r.members, m.Name)
	}
	steps, err := r.Book.Steps(s, r.Args)
	if err != nil || !r.Book.Drill {
		return steps, err
	}
	r.beside, err = r.planBeside(s)
	if err != nil {
		return nil, err
	}

	starting, cancel := context.WithTimeout(ctx, r.clientsLimit())
	defer cancel()
	r.clients, err = r.Write(starting)
	return steps, err
}

// clientsLimit is the time limit for the start of the clients, and that for their audit.
func (r *Run) clientsLimit() time.Duration {
	return clientsWithin + time.Duration(r.Book.Items)*perItem
}

func healthyWithin(name string, limit time.Duration) Step {
	return Step{Name: name, Until: []string{"healthy"}, Within: limit}
}

// try runs one step, without its hold.
func (r *Run) try(ctx context.Context, s Step) Result {
	start := time.Now()
	limited, cancel := context.WithTimeout(ctx, s.Within)
	defer cancel()
	end := waits.Begin(ctx, "the step "+strconv.Quote(s.Name))
	defer end()

	s, err := r.late(limited, s)
	if err == nil {
		err = r.checkRoles(limited, s)
	}
	if err == nil {
		// The time for the drains is not the step's.
		before := time.Now()
		err = r.reserve(ctx, s)
		start = start.Add(time.Since(before))
		limited, cancel = context.WithDeadline(ctx, start.Add(s.Within))
		defer cancel()
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		r.owe(s)
	}

	command, added := r.lengthened(s)
	if added > 0 { // The conditions of the step may wait for the end of its fault.
		s.Command = command
		s.Within += added
		limited, cancel = context.WithDeadline(ctx, start.Add(s.Within))
		defer cancel()
	}

	effects := r.effectsOf(s)
	r.exposure.curing(effects)

	result := Result{Name: s.Name, Command: s.Command, Verdict: Pass, LimitMS: (s.Within + s.Hold).Milliseconds(), StartedAt: start.UTC()}
	if r.Book.Drill {
		result.Kind = s.kind()
	}

	var warning string
	switch {
	case err != nil:
		result.Verdict, result.Detail = Inconclusive, err.Error()
	case s.Do != nil:
		err := s.Do(limited)
		if result.Verdict, result.Detail = r.judge(limited, err); errors.Is(err, context.DeadlineExceeded) {
			result.Detail = err.Error() // it says what it waited for
		}
	case s.Command != "":
		warning = r.verified(s, func() Verdict {
			result.Verdict, result.Detail = r.runWithRetries(limited, s)
			return result.Verdict
		})
	}
	if result.Verdict == Pass {
		r.exposure.add(s, effects, start, time.Now(), added)
		result.Verdict, result.Detail = r.waitThroughWarming(ctx, limited, s)
	}
	if result.Verdict == Pass && s.Writes > 0 && r.clients != nil {
		verdict, counted := r.awaitWrites(ctx, limited, s)
		result.Verdict = verdict
		result.addDetail(counted)
	}
	if result.Verdict != Pass && ctx.Err() != nil {
		result.Verdict = Aborted
	}
	result.Warning = warning != "" && result.Verdict == Pass
	result.addDetail(warning)
	result.TookMS, result.EndedAt = time.Since(start).Milliseconds(), time.Now().UTC()
	r.excuseStep(&result)
	return result
}

// runWithRetries runs the command of s, and repeats it until ctx ends if the step asks for that.
func (r *Run) runWithRetries(ctx context.Context, s Step) (Verdict, string) {
	for {
		verdict, detail := r.judge(ctx, r.runCommand(ctx, s.Command))
		if verdict == Pass || !s.Retry || client.Sleep(ctx, pollInterval) != nil {
			return verdict, detail
		}
	}
}

// late returns the step as it is to be run now. A step that depends on the status waits for a leader first.
func (r *Run) late(ctx context.Context, s Step) (Step, error) {
	if s.Late == nil {
		return s, nil
	}
	led := Condition{text: "leader", holds: leads(func(string) bool { return true })}
	now, seen, err := Await(ctx, r.Status, []Condition{led}, func(seen string) { r.See(s, seen) })
	if err != nil {
		return s, errors.New("the step needs a leader: " + seen)
	}
	filled, err := s.Late(now)
	if err != nil {
		return s, err
	}
	s.Command, s.Until = filled.Command, filled.Until
	s.Undo = filled.Undo
	return s, nil
}

// judge returns the verdict on the action of a step, which has returned err.
func (r *Run) judge(ctx context.Context, err error) (Verdict, string) {
	failed, ok := errors.AsType[*CommandError](err)
	switch {
	case err == nil:
		return Pass, ""
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return Fail, "the command timed out"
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

// waitThroughWarming waits for a step until limited ends. If a member was warming its caches meanwhile, the time of the step begins
// again: warming takes minutes with much data, and ends automatically. The limits of a drill or of the operator are not extended.
func (r *Run) waitThroughWarming(ctx, limited context.Context, s Step) (Verdict, string) {
	extends := !r.Book.Drill && r.Limit == 0
	latest := time.Now().Add(s.Within + api.MaxWarming)

	r.sawWarming = false
	verdict, detail := r.wait(limited, s)
	for verdict == Fail && extends && r.sawWarming && ctx.Err() == nil && time.Now().Before(latest) {
		r.sawWarming = false
		again, cancel := context.WithTimeout(ctx, s.Within)
		verdict, detail = r.wait(again, s)
		cancel()
	}
	return verdict, detail
}

// wait waits for the conditions of a step.
func (r *Run) wait(ctx context.Context, s Step) (Verdict, string) {
	var conditions []Condition
	for _, text := range s.Until {
		c, err := ParseCondition(text)
		if err != nil {
			return Inconclusive, text + ": " + err.Error()
		}
		conditions = append(conditions, c.orEmptied(s.restarted))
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
			if slices.ContainsFunc(s.Regions, func(m api.Region) bool { return m.Warming }) {
				r.sawWarming = true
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
	return Pass, seen
}

// end adds what came of a step.
func (r *Run) end(result Result) {
	r.excuseInterference(&result)
	r.report.Steps = append(r.report.Steps, result)
	if result.Verdict.Compare(r.report.Verdict) > 0 {
		r.report.Verdict = result.Verdict
	}
	r.End(result)
}
