// Package feeds is the tab Feeds of the console: the change feeds with their lag, and the newest changes of the selected one.
// It is computed from the reports of polls, with pure functions.
//
// Callers: tui shows the Tab, and ctl/verbs makes each Report.
package feeds
