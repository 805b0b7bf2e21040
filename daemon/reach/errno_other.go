//go:build !windows

package reach

import "syscall"

// These are the errors of sockets that have a reason of their own.
const (
	errRefused   = syscall.ECONNREFUSED
	errNoHost    = syscall.EHOSTUNREACH
	errNoNetwork = syscall.ENETUNREACH
	errTimedOut  = syscall.ETIMEDOUT
	errReset     = syscall.ECONNRESET
	errAborted   = syscall.EPIPE
)
