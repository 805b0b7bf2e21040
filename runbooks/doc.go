// Package runbooks holds the procedures of an operator as values: a runbook is a list of steps, and a step is a
// command and the condition that must hold before the next step begins. A drill is a runbook during which clients
// write. A File is a drill as an operator writes it down, with a load, probes and limits.
//
// What a reader may rely on: a command is exactly what an operator types, a condition exactly what `tidalctl wait
// --for=` takes, and the pages (*.md) are generated from the same values that run. A plan only reads. Run carries a
// plan out through three functions that it is given, so tests run it against a cluster that is a few lines of Go.
package runbooks
