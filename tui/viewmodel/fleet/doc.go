// Package fleet is the screen of `tidalctl fleet top`: the clusters that report to an event hub, the worst first.
//
// An Index makes each List from the one before, a Query chooses its Rows, and Build makes the Screen of those that are visible.
// Only the first two steps depend on the number of clusters, so the caller runs them in the background. The package reads no
// clock and starts no goroutine.
//
// Callers: ctl/verbs makes the lists, tui chooses the rows, and tui/view draws the screen.
package fleet
