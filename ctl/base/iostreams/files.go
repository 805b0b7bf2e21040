package iostreams

import (
	"io"
	"os"
)

// Standard stands for standard input or output where a command expects the name of a file. "./-" names a file.
const Standard = "-"

// Input is a file that a command reads, or standard input.
type Input struct {
	io.Reader
	// Name is the path, or "standard input".
	Name string
	// File is nil for standard input.
	File *os.File
	// Typed reports that the input comes from a user at a terminal.
	Typed bool
}

// Open opens the file at path with os.Open, or returns standard input if path is Standard.
func (s *Streams) Open(path string) (*Input, error) {
	if path == Standard {
		return &Input{Reader: s.In, Name: "standard input", Typed: s.InTTY}, nil
	}

	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return &Input{Reader: file, Name: path, File: file}, nil
}

// Size returns the size of a regular file, and false for an input that can be read only once.
func (in *Input) Size() (size int64, isRegular bool) {
	if in.File == nil {
		return 0, false
	}

	info, err := in.File.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0, false
	}
	return info.Size(), true
}

// Close closes the file. Standard input stays open.
func (in *Input) Close() {
	if in.File != nil {
		_ = in.File.Close() // It was only read.
	}
}
