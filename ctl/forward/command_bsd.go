//go:build unix && !linux

package forward

import "syscall"

// dieWithParent is a no-op on this platform. If the forwarder is killed, the program sees EOF on its input.
func dieWithParent(*syscall.SysProcAttr) {}

// onlyZombies always returns false on this platform, because init reaps orphans immediately.
func onlyZombies(int) bool { return false }
