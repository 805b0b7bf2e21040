package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// NoGroup tells WriteFile to inherit the directory's ownership instead of setting a group.
const NoGroup = -1

// WriteFile atomically and durably creates or replaces the file at path. Its permissions are never wider than
// mode.
func WriteFile(path string, content []byte, mode fs.FileMode, group int) error {
	return atomicfile.Replace(path, "."+filepath.Base(path)+".*", func(temp *os.File) error {
		_, err := temp.Write(content)
		if err != nil {
			return err
		}

		if group == NoGroup {
			err = owner.Inherit(temp)
		} else {
			err = temp.Chown(-1, group)
		}
		return errors.Join(err, temp.Chmod(mode))
	})
}
