package local

import (
	"os"
	"os/exec"
	"path/filepath"
)

// cleanerScript removes the directory $1 when its standard input reaches EOF.
const cleanerScript = `trap '' HUP INT TERM; read -r line; rm -rf -- "$1"`

// scratch is a temporary directory that is removed even if tidalctl is killed. This matters because it may
// hold an entire unencrypted backup.
//
// A detached shell waits for EOF on a pipe and then removes the directory. EOF arrives once tidalctl and
// every process that inherited the pipe have exited.
type scratch struct {
	dir     string
	pipe    *os.File  // the write end
	cleaner *exec.Cmd // nil if this machine has no shell
}

// newScratch creates a directory under parent that only the current user can read.
func newScratch(parent, prefix string) (*scratch, error) {
	dir, err := os.MkdirTemp(parent, prefix)
	if err != nil {
		return nil, err
	}
	s := &scratch{dir: dir}
	if abs, err := filepath.Abs(dir); err == nil {
		s.dir = abs
	}
	r, w, err := os.Pipe()
	if err != nil {
		s.remove()
		return nil, err
	}
	defer func() { _ = r.Close() }() // The shell has its own copy.
	s.pipe = w
	cleaner := exec.Command("/bin/sh", "-c", cleanerScript, "tidalctl-cleaner", s.dir)
	cleaner.Stdin, cleaner.SysProcAttr, cleaner.Env = r, detachedAttr(), []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH")}
	if cleaner.Start() == nil {
		s.cleaner = cleaner
	}
	return s, nil
}

// inherited returns the files that a child must inherit to keep the directory alive until it exits.
func (s *scratch) inherited() []*os.File { return []*os.File{s.pipe} }

// remove deletes the directory and stops the cleanup shell.
func (s *scratch) remove() {
	_ = os.RemoveAll(s.dir) // Any leftovers are in the temporary directory anyway.
	if s.cleaner != nil {
		_ = s.cleaner.Process.Kill() // This fails only if the shell has exited.
		_ = s.cleaner.Wait()
	}
	_ = s.pipe.Close()
}
