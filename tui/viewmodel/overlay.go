package viewmodel

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Choice is one row of a menu or of a list of completions.
type Choice struct{ Name, About string }

// Menu is a list to choose from, above the screen.
type Menu struct {
	Title   string
	Filter  string
	Choices []Choice // that match the filter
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

// Prompt is a command line while it is typed.
type Prompt struct {
	Before, After string // the text on either side of the cursor
	Choices       []Choice
	Cursor        int // index in Choices; -1: none was chosen
	Problem       string
}

// Dialog shows a command and the result of its dry run, and asks for the confirmation.
type Dialog struct {
	Title, Line string
	Waiting     time.Duration // for how long the dry run has been running; negative: it has ended, or there is none
	Checks      []api.Check
	Forecast    *api.Forecast // nil: the command has none
	Danger      string        // says that the command stops the cluster; empty: it does not
	Refusal     []string      // why the command cannot be run; empty: it can
	Try         []string      // commands that would help

	Name, Typed string // what must be typed, and what was; Name is empty if enter is enough
	Hint        string // why the last key did nothing
	Keys        []Key
}

// Output is what a command has printed.
type Output struct {
	Job
	Rows  []string // that are visible, as view.Canvas.OutputLine has finished them
	Place string   // which part of the output they are; empty: all of it

	Logs      bool // the lines are the logs of members
	Wrap      bool
	Left      int    // the first column that is shown, unless the lines are wrapped
	Filter    string // as Matcher takes it
	Filtering bool   // the filter is being typed
}

// Job is a command that runs or has ended.
type Job struct {
	Title string
	Took  time.Duration
	State StepState
	Said  string // its newest note, or its error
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
