// Package console implements the full-screen commands, top and fleet top, and the report command. It connects
// package tui to a cluster by fetching the tabs' data and running the commands that the user chooses.
package console
