//go:build unix

package iostreams

import (
	"os"

	"golang.org/x/sys/unix"
)

// InBackground reports whether In is the controlling terminal, and another process group is in its foreground.
func (s *Streams) InBackground() bool {
	terminal, isFile := s.In.(*os.File)
	if !isFile || !s.InTTY {
		return false
	}

	foreground, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground != 0 && foreground != unix.Getpgrp()
}
