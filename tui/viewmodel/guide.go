package viewmodel

// Guide is a runbook that an operator follows in the console.
type Guide struct {
	Name  string
	Steps []Step // completed, current and known future steps

	// These describe the present step.
	Text    string
	How     string // command to run on another machine, if any
	Command string // command that the x key opens, if any
	Problem string
	Keys    []Key // at least one; the most useful first
}
