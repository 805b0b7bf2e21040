// Package filelock keeps two processes of tidalctl from working in the same directory, or from changing the same file.
//
// Callers: packages ctl, forward, past and setup, and the children of setup.
package filelock
