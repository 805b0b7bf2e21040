//go:build !unix

package iostreams

// InBackground always reports false, because this system has no job control.
func (s *Streams) InBackground() bool { return false }
