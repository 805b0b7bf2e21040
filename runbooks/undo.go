package runbooks

import (
	"context"
	"slices"
	"time"
)

// Undo is the command that reverses a step that has begun.
type Undo struct {
	Number  int           `json:"number"`  // 1-based, in step order
	Step    string        `json:"step"`    // the name of the step
	Command string        `json:"command"` // with placeholders expanded
	Within  time.Duration `json:"within_ns"`
	Retry   bool          `json:"retry,omitempty"` // as in Step
}

// Journal stores what a run has to undo, so that another process can do it if this one is killed.
type Journal interface {
	// Begin records the cluster's state before the first step.
	Begin(Baseline)
	// Add is called before the step's command starts.
	Add(Undo)
	// Done is called after the undo command has succeeded.
	Done(Undo)
}

func undoName(step string) string { return `undo "` + step + `"` }

// owe records the undo command of a step that is about to begin. A command that fails may still have had its effect.
func (r *Run) owe(s Step) {
	if s.Undo == "" {
		return
	}
	u := Undo{Number: len(r.undos) + 1, Step: s.Name, Command: s.Undo, Within: max(s.Within, DefaultWithin), Retry: s.Retry}
	r.undos = append(r.undos, u)
	if r.Journal != nil {
		r.Journal.Add(u)
	}
}

// Undo runs the undo commands left by an earlier run in reverse order, and returns those that failed. Call it
// instead of Do; it uses only Command, End and Journal. Cancelling ctx does not stop it.
func (r *Run) Undo(ctx context.Context, undos []Undo) (failed []Undo) {
	r.undos = undos
	r.undoAll(ctx)
	return r.notUndone
}

// undoAll runs every undo command in reverse order, even if one of them fails.
func (r *Run) undoAll(interruptible context.Context) {
	ctx := context.WithoutCancel(interruptible)
	for _, u := range slices.Backward(r.undos) {
		step := Step{Name: undoName(u.Step), Command: u.Command, Within: u.Within, Retry: u.Retry, Kind: KindRepair}
		undisturbed := interruptible.Err() == nil
		result := r.try(ctx, step)
		if result.Verdict != Pass && undisturbed && interruptedSoon(interruptible) {
			result = r.try(ctx, step)
		}

		switch {
		case result.Verdict != Pass:
			result.Verdict = FaultsRemain
			r.notUndone = append(r.notUndone, u)
		case r.Journal != nil:
			r.Journal.Done(u)
		}
		r.end(result)
	}
}
