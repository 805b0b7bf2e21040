package local

import "syscall"

// Attr returns the process attributes for local members. A separate process group shields them from Ctrl-C,
// so that a drill can heal its faults first. The kernel terminates them if tidalctl is killed.
func Attr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
