//go:build unix

package hostaccess

import (
	"syscall"

	"github.com/charmbracelet/x/term"
)

// disableEcho turns off echo on a terminal whose current settings are state.
func disableEcho(fd uintptr, state term.State) error {
	state.Lflag &^= syscall.ECHO
	return term.SetState(fd, &state)
}
