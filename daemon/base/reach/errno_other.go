//go:build !windows

package reach

import "syscall"

// Socket errors that get a specific explanation.
const (
	errRefused   = syscall.ECONNREFUSED
	errNoHost    = syscall.EHOSTUNREACH
	errNoNetwork = syscall.ENETUNREACH
	errTimedOut  = syscall.ETIMEDOUT
	errReset     = syscall.ECONNRESET
	errAborted   = syscall.EPIPE
)
