// Package local runs temporary tidald members on this machine for the duration of a command. A Cluster also
// supports fault injection: it can kill, pause, wipe and degrade its members.
package local

import (
	"os"
	"os/exec"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
)

// FindTidald looks for tidald next to the running executable and then in PATH. It returns a *cmderr.RefusedError
// if there is none.
func FindTidald() (string, error) {
	if own, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(own), "tidald")
		if _, err := os.Stat(beside); err == nil {
			return beside, nil
		}
	}
	path, err := exec.LookPath("tidald")
	if err != nil {
		return "", &cmderr.RefusedError{Code: "no_tidald", Detail: "the command needs tidald on this machine, but it is neither beside tidalctl nor in PATH"}
	}
	return path, nil
}
