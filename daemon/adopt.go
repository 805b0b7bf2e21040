package daemon

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/copies"
	"github.com/tidaldb/tidal/daemon/datadir"
)

// Adopt lets New open a data directory that was moved, which it otherwise refuses with a *datadir.CopiedError. The
// caller states that the original is gone. Errors: *copies.RefusedError for a directory of another user, and those of
// datadir.Adopt.
func Adopt(fs vfs.FS, dataDir string) error {
	if refused, ok := errors.AsType[*copies.RefusedError](ownedByCaller(dataDir)); ok && fs == vfs.Default {
		return refused
	}
	return datadir.Adopt(datadir.Options{FS: fs, Path: dataDir})
}
