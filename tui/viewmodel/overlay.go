package viewmodel

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Choice is one row of a menu or of a list of completions.
type Choice struct{ Name, About string }

// Menu is a pop-up list of choices.
type Menu struct {
	Title   string
	Filter  string
	Choices []Choice // only those that match the filter
	Cursor  int      // index in Choices
	Empty   string   // shown if there is no choice
	Past    []PastDrill
}

// PastDrill is the verdict of a drill that has ended.
type PastDrill struct {
	Name   string
	State  StepState
	Age    time.Duration
	Result string
}

// Prompt is the command line being edited.
type Prompt struct {
	Before, After string // the text on either side of the cursor
	Choices       []Choice
	Cursor        int // index in Choices, or -1
	Problem       string
}

// Dialog shows a command and the result of its dry run, and asks for the confirmation.
type Dialog struct {
	Title, Line string
	Waiting     time.Duration // elapsed time of the dry run; negative if none is running
	Checks      []api.Check
	Forecast    *api.Forecast // nil if the command has no forecast
	Danger      string        // warning that the command would stop the cluster, if it would
	Refusal     []string      // why the command cannot run; empty if it can
	Try         []string      // commands that would help

	Name, Typed string // required and current input; Name is empty if enter is enough
	Hint        string // why the last key did nothing
	Keys        []Key
}

// Output is what a command has printed.
type Output struct {
	Job
	Rows  []string // visible rows, as rendered by view.Canvas.OutputLine
	Place string   // scroll position; empty if everything is visible

	Logs      bool // the lines are the logs of members
	Wrap      bool
	Left      int    // the first column that is shown, unless the lines are wrapped
	Filter    string // in Matcher syntax
	Filtering bool   // the filter is being typed
}

// Job is a running or finished command.
type Job struct {
	Title string
	Took  time.Duration
	State StepState
	Said  string // latest progress message or error
	Keys  []Key
}

// StepState is the state of a job, or of a step of a drill.
type StepState int

// The states of a step.
const (
	StepWaits StepState = iota
	StepRuns
	StepPassed
	StepDoubtful // it ended without a verdict on the cluster
	StepFailed
)
