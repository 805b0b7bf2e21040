// Package operations is the tab Operations of the console: the faults in force, the operations of all members, and the drills
// that can be run. It is computed from the status and the reports of polls, with pure functions.
//
// Callers: tui shows the Tab, and ctl/verbs makes each Report and DrillPlan.
package operations
