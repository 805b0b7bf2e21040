//go:build unix && !linux

package supervise

import "syscall"

// Attr returns the attributes of a supervised process. Its own process group shields it from Ctrl-C, so that the
// parent decides when it stops.
func Attr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
