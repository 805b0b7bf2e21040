//go:build !linux

package owner

import (
	"errors"
	"os"
)

func grant(*os.File, int, bool) error { return errors.ErrUnsupported }
