// Package dev runs a whole cluster on this machine: `tidald dev`.
//
// Every member is a real child process of the same binary on a loopback address, with its own data
// directory, so that killing one is killing one. The package writes the configuration, starts the
// children, waits until all are ready, loads the sample films, sends traffic if asked to, starts
// a child that died again, and ends everything it started before Run returns.
//
// Start with Run. Tests and restores use the command, never this package.
package dev
