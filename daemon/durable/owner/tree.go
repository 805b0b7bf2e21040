package owner

import (
	"errors"
	"io/fs"
	"os"
)

// Give gives a directory and all that is in it to a user and a group, except what that user has already. It follows no link, and
// returns how many files it has changed. The files may be in use.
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
			if has, known := idsOf(info); known && has.user != user {
				changed++
				err = root.Lchown(name, user, group)
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return changed, err
}
