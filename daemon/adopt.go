package daemon

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/datadir"
)

// Adopt marks dataDir as moved rather than copied, so that New no longer rejects it with a
// *datadir.CopiedError. The caller must be sure that the original directory is gone. Adopt returns a
// *copies.RefusedError if another user owns the directory.
func Adopt(fs vfs.FS, dataDir string) error {
	if refused, ok := errors.AsType[*copies.RefusedError](ownedByCaller(dataDir)); ok && fs == vfs.Default {
		return refused
	}
	return datadir.Adopt(datadir.Options{FS: fs, Path: dataDir})
}
