//go:build !linux

package hosts

import (
	"errors"
	"os"
	"syscall"
)

// Enter skips a test before it gets to these.

func isolation(*os.File) *syscall.SysProcAttr { return nil }

func shiftOwners(string) error { return errors.ErrUnsupported }

func ownCgroup() (string, error) { return "", errors.ErrUnsupported }
