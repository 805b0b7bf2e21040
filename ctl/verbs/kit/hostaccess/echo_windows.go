package hostaccess

import "github.com/charmbracelet/x/term"

// disableEcho does nothing, because a Windows console only echoes input while it is being read.
func disableEcho(uintptr, term.State) error { return nil }
