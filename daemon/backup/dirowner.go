package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// admitOwner makes a new file or directory usable by the store's owner. inherited is the result of
// owner.Inherit.
//
// Root cannot chown files in a container without CAP_CHOWN, or on a share with root_squash, so it falls back
// to owner.Lend. If that fails too, it is an error only if the owner has saved backups here, because the file
// would break their next save or prune.
func (d Dir) admitOwner(file *os.File, inherited error) error {
	if _, notGiven := errors.AsType[*owner.Error](inherited); inherited != nil && !notGiven {
		return inherited
	}
	if os.Geteuid() != 0 {
		return nil
	}

	// The file's parent may itself still belong to root, so use the owner of the store's top directory.
	path := d.Path
	if filepath.Base(path) == "encrypted" {
		path = filepath.Dir(path)
	}
	top, err := os.Stat(path)
	if err != nil || !owner.Foreign(top) || owner.Lend(file, top) || !d.hasBackupsOf(top) {
		return nil
	}
	return inherited
}

// hasBackupsOf reports whether top's owner also owns a backup description in the store. It returns true if
// root is not allowed to list them.
func (d Dir) hasBackupsOf(top fs.FileInfo) bool {
	entries, err := os.ReadDir(d.file(backups))
	return errors.Is(err, fs.ErrPermission) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		info, err := e.Info()
		return err == nil && owner.Same(info, top)
	})
}
