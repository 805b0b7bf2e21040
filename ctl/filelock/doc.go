// Package filelock provides file locks that keep two tidalctl processes from working in the same directory or
// changing the same file.
package filelock
