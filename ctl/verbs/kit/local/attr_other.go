//go:build unix && !linux

package local

import "syscall"

// Attr returns the process attributes for local members. A separate process group shields them from Ctrl-C,
// so that a drill can heal its faults first.
func Attr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
