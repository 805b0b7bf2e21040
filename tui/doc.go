// Package tui is the full-screen view of a cluster: the bubbletea model behind `tidalctl top`.
//
// The model is a value that only Update changes. Requests, waiting and writing files are commands, so a hanging
// network never blocks a key. View turns the state into text with viewmodel.Build and view.Frame, and does nothing
// else. The keys are in one table, keys.go.
//
// Guarantees: the view starts even if no member responds, and ends only when the user quits. No single key
// changes a cluster: a change is a command of the Tool, and runs only after its dialog was confirmed (dialog.go). When Run returns, for whatever reason (a key, the end of the context, a panic in a command, in Update or
// in View), the terminal is as it was before, and no command is still running.
package tui
