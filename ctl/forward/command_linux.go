package forward

import "syscall"

// dieWithParent has the kernel kill the program if the forwarder is killed.
func dieWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }
