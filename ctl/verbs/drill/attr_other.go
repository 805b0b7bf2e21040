//go:build unix && !linux

package drill

import "syscall"

// localAttr keeps a terminal's Ctrl-C away from the local cluster, so that a drill can end its faults first.
func localAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
