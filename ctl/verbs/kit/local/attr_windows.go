package local

import "syscall"

// Attr returns no attributes: tidald does not run on Windows, so tidalctl starts no local cluster there.
func Attr() *syscall.SysProcAttr { return nil }

func detachedAttr() *syscall.SysProcAttr { return nil }

// Windows has no signals to pause or resume a process. Sending these placeholders fails.
const (
	pauseSignal  = syscall.Signal(-1)
	resumeSignal = syscall.Signal(-1)
)
