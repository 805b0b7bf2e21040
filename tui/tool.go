package tui

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tool is tidalctl, as the console uses it. The console has no logic of its own about changes: an action is a command line,
// with the checks, the confirmation, the operation id and the audit event of that command.
//
// Methods without a context return at once.
type Tool interface {
	// Actions returns what can be done with the selection. kind is "member", "shard", "feed" and so on, and args name the
	// selection in a command. It leaves out what makes no sense in the state s, unless that is nil.
	Actions(kind, name string, args []string, s *api.Status) []Action
	Drills() []Action
	// PastDrills returns the verdicts of the last drills on the cluster, the newest first.
	PastDrills() []viewmodel.PastDrill
	Contexts() ([]Context, error)
	// Complete returns the words that can follow a line. They are not filtered, except that flags are only offered if the
	// line ends with "-".
	Complete(ctx context.Context, line string) []viewmodel.Choice
	// Parse reads a command line, with or without the name of the program.
	Parse(line string) (Command, error)
}

// Action is a command for a menu.
type Action struct {
	Title, About string
	// Line is the command. If it ends with a space, the user must complete it.
	Line string
	// NotFor is the role of the members for which the action is not offered; empty: it is offered for all.
	NotFor string

	guided bool // it is a step of the guide
	logs   bool // its output is the logs of members
}

// Context is a cluster with a name.
type Context struct {
	Name      string
	Endpoints []string
	Err       error // why it cannot be used
}

// Command is a command line that tidalctl understands. It has either a Job or Rehearse.
type Command struct {
	Title string // the command without its flags
	// Line can be pasted into any terminal, and reaches the same cluster there.
	Line string
	// Job runs a command that changes nothing.
	Job Job
	// Rehearse does the dry run of a command that changes something.
	Rehearse func(context.Context) Plan
}

// Plan is the result of a dry run.
type Plan struct {
	Line   string // with the flag that confirms it
	Checks []api.Check
	// Forecast is nil for a command that has none.
	Forecast *api.Forecast
	// Danger says in words that the command stops the cluster; empty: it does not.
	Danger string
	// Names must be typed, one after the other, before Job may run.
	Names []string
	// Job runs the command. If it is nil, Refusal says why, and Try what would help.
	Job          Job
	Refusal, Try []string
}

// Job is one run of a command.
type Job interface {
	// Run returns when the command has ended. The end of the context interrupts it, as Ctrl-C would.
	Run(context.Context)
	// Progress may be called at any time, from any goroutine.
	Progress() Progress
}

// Progress is what a job has done so far.
type Progress struct {
	State viewmodel.StepState
	Said  string   // its newest note, or its error
	Lines []string // that it has printed; of a long output, the newest
	Drill *viewmodel.Drill
}

// SwitchError ends Run when the user has chosen another context.
type SwitchError struct{ Context string }

func (e *SwitchError) Error() string { return "switch to the context " + e.Context }
