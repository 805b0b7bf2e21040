package tui

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tool is the console's interface to tidalctl. The console never changes the cluster itself: every action is
// a command line, and gets that command's checks, confirmation, operation id and audit event.
//
// Methods that do not take a context return immediately.
type Tool interface {
	// Actions returns the actions for the selection. kind is "member", "shard", "feed" and so on, and args
	// identify the selection on a command line. If s is not nil, actions that do not apply in that state are
	// omitted.
	Actions(kind, name string, args []string, s *api.Status) []Action
	Drills() []Action
	// PastDrills returns the verdicts of the last drills on the cluster, the newest first.
	PastDrills() []viewmodel.PastDrill
	Contexts() ([]Context, error)
	// Complete returns the words that can follow a line. They are not filtered, except that flags are only offered if the
	// line ends with "-".
	Complete(ctx context.Context, line string) []viewmodel.Choice
	// Parse parses a command line, with or without the program name.
	Parse(line string) (Command, error)
}

// Action is a command for a menu.
type Action struct {
	Title, About string
	// Line is the command. If it ends with a space, the user must complete it.
	Line string
	// NotFor, if set, hides the action for members with this role.
	NotFor string

	guided bool // it is a step of the guide
	logs   bool // its output consists of member logs
}

// Context is a named cluster.
type Context struct {
	Name      string
	Endpoints []string
	Err       error // why it cannot be used
}

// Command is a parsed tidalctl command line. Exactly one of Job and Rehearse is set.
type Command struct {
	Title string // the command without its flags
	// Line can be pasted into any terminal, and reaches the same cluster there.
	Line string
	// Job runs a read-only command.
	Job Job
	// Rehearse performs a mutating command's dry run.
	Rehearse func(context.Context) Plan
}

// Plan is the result of a dry run.
type Plan struct {
	Line   string // includes the confirmation flag
	Checks []api.Check
	// Forecast is nil for a command that has none.
	Forecast *api.Forecast
	// Danger is a warning that the command will stop the cluster. It is empty otherwise.
	Danger string
	// Names must be typed, one after the other, before Job may run.
	Names []string
	// Job runs the command. If it is nil, Refusal says why, and Try what would help.
	Job          Job
	Refusal, Try []string
}

// Job is one run of a command.
type Job interface {
	// Run blocks until the command finishes. Cancelling the context interrupts it, as Ctrl-C would.
	Run(context.Context)
	// Progress may be called at any time, from any goroutine.
	Progress() Progress
}

// Progress is what a job has done so far.
type Progress struct {
	State viewmodel.StepState
	Said  string   // latest progress message or error
	Lines []string // output, limited to the newest lines
	Drill *viewmodel.Drill
}

// SwitchError is returned by Run when the user switches to another context.
type SwitchError struct{ Context string }

func (e *SwitchError) Error() string { return "switch to the context " + e.Context }
