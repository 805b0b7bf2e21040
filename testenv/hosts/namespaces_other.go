//go:build !linux

package hosts

import (
	"errors"
	"os"
	"syscall"
)

// These stubs are never called, because Enter skips the test on other systems.

func isolation(*os.File) *syscall.SysProcAttr { return nil }

func shiftOwners(string) error { return errors.ErrUnsupported }

func ownCgroup() (string, error) { return "", errors.ErrUnsupported }
