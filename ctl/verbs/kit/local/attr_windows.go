package local

import "syscall"

func detachedAttr() *syscall.SysProcAttr { return nil }

// Windows has no signals to pause or resume a process. Sending these placeholders fails.
const (
	pauseSignal  = syscall.Signal(-1)
	resumeSignal = syscall.Signal(-1)
)
