package owner

import (
	"errors"
	"io/fs"
	"os"
)

// Give recursively chowns dir to user and group, and makes it readable and writable by that user. It does not
// follow symlinks, and returns the number of files changed. The files may be in use.
func Give(dir string, user, group int) (changed int, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, root.Close()) }()

	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if name == "lost+found" {
			return fs.SkipDir
		}
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err == nil {
			var did bool
			did, err = give(root, name, info, ids{user, group})
			if did {
				changed++
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return changed, err
}

// give is Give for one file.
func give(root *os.Root, name string, info fs.FileInfo, to ids) (changed bool, err error) {
	if has, known := idsOf(info); known && has.user != to.user {
		changed, err = true, root.Lchown(name, to.user, to.group)
	}

	rights := fs.FileMode(0o600)
	if info.IsDir() {
		rights = 0o700
	}
	if err == nil && info.Mode()&fs.ModeSymlink == 0 && info.Mode()&rights != rights {
		changed, err = true, root.Chmod(name, info.Mode()|rights)
	}
	return changed, err
}
