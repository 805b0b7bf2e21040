package reach

import "golang.org/x/sys/windows"

// Windows sockets return Winsock errors, never the POSIX errors that package syscall defines there.
const (
	errRefused   = windows.WSAECONNREFUSED
	errNoHost    = windows.WSAEHOSTUNREACH
	errNoNetwork = windows.WSAENETUNREACH
	errTimedOut  = windows.WSAETIMEDOUT
	errReset     = windows.WSAECONNRESET
	errAborted   = windows.WSAECONNABORTED
)
