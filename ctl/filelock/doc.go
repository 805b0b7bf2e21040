// Package filelock keeps two processes of tidalctl from working in the same directory.
//
// Callers: packages forward and rotation.
package filelock
