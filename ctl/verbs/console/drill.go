package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

const (
	// drillCalm is how long the chart of a drill shows undisturbed writes on either side of the fault.
	drillCalm = 2 * time.Second
	// maxTallies limits the samples in a drill's chart. When it is reached, every other sample is dropped.
	maxTallies = 1024
)

// runDrill runs a drill for the job and records its progress for display.
func (j *consoleJob) runDrill(ctx context.Context, run *runbooks.Run) runbooks.Report {
	w := watchDrill(run)
	j.mu.Lock()
	j.drill = w
	j.mu.Unlock()
	report := run.Do(ctx)
	w.locked(func() { w.report = &report })
	return report
}

// drillWatch records a drill's progress for display.
type drillWatch struct {
	book  runbooks.Runbook
	began time.Time

	mu      sync.Mutex
	ended   []viewmodel.Step
	coming  []string  // remaining steps, starting with the current one
	since   time.Time // start of the current step
	seen    string    // the current step's latest observation
	clients runbooks.Writes
	tallies []viewmodel.Tally
	marks   []viewmodel.Moment
	report  *runbooks.Report
}

func (w *drillWatch) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// watchDrill hooks a watch into a run that has not begun.
func watchDrill(run *runbooks.Run) *drillWatch {
	w := &drillWatch{book: run.Book, began: time.Now(), since: time.Now(), coming: []string{runbooks.StepHealthy}}
	see, end, write, command := run.See, run.End, run.Write, run.Command
	run.Calm = drillCalm
	run.Planned = func(names []string) { w.locked(func() { w.coming, w.since = names, time.Now() }) }
	run.See = func(s runbooks.Step, seen string) {
		w.locked(func() { w.seen = seen })
		see(s, seen)
	}
	run.End = func(r runbooks.Result) {
		w.locked(func() { w.end(r) })
		end(r)
	}
	run.Write = func(ctx context.Context) (runbooks.Writes, error) {
		clients, err := write(ctx)
		if err == nil {
			w.locked(func() { w.clients = clients })
		}
		return clients, err
	}
	run.Command = func(ctx context.Context, line string) error {
		w.locked(func() {
			if len(w.marks) == 0 {
				w.mark("fault", "begun")
			}
		})
		return command(ctx, line)
	}
	return w
}

// mark labels the current time in the chart, using withFault if the drill injects a fault and without
// otherwise.
func (w *drillWatch) mark(withFault, without string) {
	if w.book.Fault == 0 {
		withFault = without
	}
	w.marks = append(w.marks, viewmodel.Moment{At: time.Since(w.began), Name: withFault})
}

func (w *drillWatch) end(r runbooks.Result) {
	state := stepState(r.Verdict)
	if r.Warning {
		state = viewmodel.StepDoubtful
	}
	w.ended = append(w.ended, viewmodel.Step{Name: r.Name, State: state, Took: time.Duration(r.TookMS) * time.Millisecond, Detail: r.Detail})
	w.coming, w.since, w.seen = w.coming[slices.Index(w.coming, r.Name)+1:], time.Now(), ""
	if len(w.marks) == 1 && r.Verdict == runbooks.Pass && (r.Name == runbooks.StepHeal || r.Name == runbooks.StepHealthyAgain) {
		w.mark("healed", "done")
	}
	if len(w.coming) <= 1 && w.clients != nil { // The audit stops the clients, which must not look like an outage.
		w.tally()
		w.clients = nil
	}
}

func (w *drillWatch) tally() {
	if w.clients == nil {
		return
	}
	if len(w.tallies) == maxTallies {
		thinned := make([]viewmodel.Tally, 0, maxTallies)
		for i := 0; i < maxTallies; i += 2 {
			thinned = append(thinned, w.tallies[i])
		}
		w.tallies = thinned
	}
	w.tallies = append(w.tallies, viewmodel.Tally{At: time.Since(w.began), Count: w.clients.Acknowledged()})
}

// shown adds a sample to the chart and returns the drill's current state.
func (w *drillWatch) shown() *viewmodel.Drill {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tally()
	d := &viewmodel.Drill{Name: w.book.Name, Steps: slices.Clone(w.ended), Acknowledged: slices.Clip(w.tallies), Marks: slices.Clip(w.marks), State: viewmodel.StepRuns}
	if w.report != nil {
		d.State, d.Result = stepState(w.report.Verdict), drillResult(*w.report)
		if changes := w.report.Changes; len(changes) > 0 {
			d.Result = slices.Insert(d.Result, 1, "The drill left the cluster changed: "+strings.Join(changes, "; "))
		}
		return d
	}
	for i, name := range w.coming {
		step := viewmodel.Step{Name: name}
		if i == 0 {
			step.State, step.Took, step.Detail = viewmodel.StepRuns, time.Since(w.since), w.seen
		}
		d.Steps = append(d.Steps, step)
	}
	return d
}

func stepState(v runbooks.Verdict) viewmodel.StepState {
	switch v {
	case runbooks.Skipped:
		return viewmodel.StepWaits
	case runbooks.Pass:
		return viewmodel.StepPassed
	case runbooks.Inconclusive, runbooks.Aborted:
		return viewmodel.StepDoubtful
	}
	return viewmodel.StepFailed
}

// drillResult summarizes a finished drill. It reports the number of lost writes only if the audit completed.
func drillResult(r runbooks.Report) []string {
	verdict := map[runbooks.Verdict]string{
		runbooks.Pass: "Passed", runbooks.Inconclusive: "Inconclusive", runbooks.Aborted: "Stopped", runbooks.Fail: "Failed", runbooks.FaultsRemain: "Faults may remain",
	}[r.Verdict]
	audit := r.Steps[len(r.Steps)-1]
	if r.Writes == nil || audit.Verdict == runbooks.Inconclusive {
		return []string{verdict + ": no writes were verified.", r.Steps[r.Decisive()].Detail}
	}
	count := fmt.Sprintf("%s: %s of %s writes lost.", verdict, words.Count(r.Writes.Lost), words.Count(r.Writes.Acknowledged))
	if step := r.Steps[r.Decisive()]; step.Kind == runbooks.KindLimit || step.Kind == runbooks.KindProbe {
		return []string{count, step.Name + ": " + step.Detail} // The list shows the step that was stopped instead.
	}
	if r.Verdict != runbooks.Pass {
		return []string{count, r.Steps[r.Decisive()].Detail}
	}
	return []string{count, "Writes paused for at most " + kit.Age(r.Writes.LongestPauseMS) + "."}
}
