package console

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Limits on the command output that the console keeps.
const (
	maxOutputLines = 5000
	maxOutputLine  = 4 << 10 // bytes
)

// consoleJob is one run of a command in the console.
type consoleJob struct {
	tool    *consoleTool
	args    []string
	changes bool
	// outdated repeats the dry run and describes how it differs from the one that the user confirmed. It is
	// nil if there was no dry run.
	outdated func(context.Context) string

	mu    sync.Mutex
	lines []string
	notes []string // the newest lines of stderr
	ended bool
	exit  int
	drill *drillWatch // nil unless the command runs a runbook
}

func (j *consoleJob) Run(ctx context.Context) {
	// Turn cancellation into an interrupt, so that the command reports which operations will continue without
	// it.
	interruptible, interrupt := context.WithCancelCause(kit.WithDrillRunner(context.WithoutCancel(ctx), j.runDrill))
	defer interrupt(nil)
	defer context.AfterFunc(ctx, func() { interrupt(&ctl.InterruptedError{Signal: os.Interrupt}) })()

	streams, _, _ := iostreams.Test()
	out, errs := &lineWriter{job: j}, &lineWriter{job: j, notes: true}
	streams.Out, streams.Err, streams.Notes = out, errs, errs
	exit := exitcode.Refused
	if change := j.change(ctx); change == "" {
		exit = ctl.Run(interruptible, j.tool.f.Fork(streams), j.tool.f.Tree, j.args)
	} else {
		_, _ = fmt.Fprintf(errs, "error: not run, because the checks have changed: %s\n", change) // A lineWriter does not fail.
	}
	out.flush()
	errs.flush()

	j.mu.Lock()
	defer j.mu.Unlock()
	j.ended, j.exit = true, exit
	if j.changes && ctx.Err() != nil {
		j.tool.mu.Lock()
		defer j.tool.mu.Unlock()
		j.tool.interrupted = slices.Concat(j.tool.interrupted, []string{"tidalctl " + words.Command(j.args...)}, j.notes)
	}
}

// change explains why the user's confirmation is out of date, or returns "" if it is still valid.
func (j *consoleJob) change(ctx context.Context) string {
	if j.outdated == nil {
		return ""
	}
	return j.outdated(ctx)
}

func (j *consoleJob) Progress() tui.Progress {
	j.mu.Lock()
	defer j.mu.Unlock()
	p := tui.Progress{State: viewmodel.StepRuns, Lines: slices.Clip(j.lines)} // Lines are only appended, so they can be shared.
	if n := len(j.notes); n > 0 {
		p.Said = strings.TrimSpace(j.notes[n-1])
	}
	if j.ended {
		p.State, p.Said = jobResult(j.exit, j.notes)
	}
	if j.drill != nil {
		p.Drill = j.drill.shown()
	}
	return p
}

// jobResult summarizes a command's outcome in one line.
func jobResult(exit int, notes []string) (viewmodel.StepState, string) {
	state := viewmodel.StepFailed
	switch exit {
	case exitcode.OK:
		return viewmodel.StepPassed, "done"
	case exitcode.Partial, exitcode.Unknown, exitcode.Inconclusive, exitcode.Interrupted:
		state = viewmodel.StepDoubtful
	}
	for i, line := range slices.Backward(notes) {
		if what, ok := strings.CutPrefix(line, "error: "); ok {
			what, _, _ = strings.Cut(what, "  [")
			if i+1 < len(notes) {
				if why, ok := strings.CutPrefix(notes[i+1], "  why "); ok {
					what += ": " + strings.TrimSpace(why)
				}
			}
			return state, what
		}
	}
	return state, fmt.Sprintf("exited with code %d", exit)
}

// lineWriter adds the lines of one stream to a job.
type lineWriter struct {
	job   *consoleJob
	notes bool
	begun []byte // incomplete line; guarded by job.mu
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.job.mu.Lock()
	defer w.job.mu.Unlock()
	for _, b := range p {
		if b == '\n' {
			w.endLine()
		} else if len(w.begun) < maxOutputLine {
			w.begun = append(w.begun, b)
		}
	}
	return len(p), nil
}

func (w *lineWriter) flush() {
	w.job.mu.Lock()
	defer w.job.mu.Unlock()
	if len(w.begun) > 0 {
		w.endLine()
	}
}

func (w *lineWriter) endLine() {
	const keptNotes = 12 // enough for an error with its advice
	j, line := w.job, string(w.begun)
	j.lines, w.begun = append(j.lines[max(0, len(j.lines)-maxOutputLines+1):], line), w.begun[:0]
	if w.notes {
		j.notes = append(j.notes[max(0, len(j.notes)-keptNotes+1):], line)
	}
}
