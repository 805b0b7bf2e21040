package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/daemon/durable/owner"
)

// admitOwner makes a new file or directory usable for the user to whom the store belongs. inherited is the result of owner.Inherit.
//
// Root cannot give files away in a container without CAP_CHOWN, or on a share with root_squash. It then lends them. If that is
// impossible too, the file is refused only if that user has saved backups here, whose next save or prune it would break.
func (d Dir) admitOwner(file *os.File, inherited error) error {
	if _, notGiven := errors.AsType[*owner.Error](inherited); inherited != nil && !notGiven {
		return inherited
	}
	if os.Geteuid() != 0 {
		return nil
	}

	// The parent of the file may be a directory that root has only lent, so the top of the store decides.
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

// hasBackupsOf reports whether the owner of a directory also owns a description in the store. It reports true if root may not list those.
func (d Dir) hasBackupsOf(top fs.FileInfo) bool {
	entries, err := os.ReadDir(d.file(backups))
	return errors.Is(err, fs.ErrPermission) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		info, err := e.Info()
		return err == nil && owner.Same(info, top)
	})
}
