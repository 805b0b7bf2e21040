package supervise

import "syscall"

// Attr returns no attributes, because tidald does not run on Windows.
func Attr() *syscall.SysProcAttr { return nil }
