package supervise

import "syscall"

// Attr returns the attributes of a supervised process. Its own process group shields it from Ctrl-C, so that the
// parent decides when it stops. The kernel kills it if the parent is killed.
func Attr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
