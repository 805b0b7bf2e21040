package forward

import "os/exec"

// ownGroup does nothing on Windows, where package exec kills the program itself, but not its children.
func ownGroup(*exec.Cmd) (kill func()) { return func() {} }
