// Package checks is the tab Checks of the console: the findings of doctor, the backups, and the recovery point, which the
// first tab shows too. It is computed from the status and the reports of polls, with pure functions.
//
// Callers: tui shows the Tab, and ctl/verbs makes each BackupsReport, which it also uses for the command doctor.
package checks
