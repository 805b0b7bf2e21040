// Package console has the commands with a full screen, top and fleet top. It connects package tui to a cluster: it fetches what
// the tabs show, and runs the command lines that the user chooses.
//
// Caller: package verbs.
package console
