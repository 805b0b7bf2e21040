package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// Mend fixes the permissions of the files in dir that tidald needs, and returns the paths that it changed.
// Afterwards group can read them, and other users can neither write them nor read the keys. Other files and
// symlink targets keep their modes. With NoGroup, Mend does nothing.
func Mend(dir string, group int) (mended []string, err error) {
	if group == NoGroup {
		return nil, nil
	}

	for _, name := range []string{".", Authorities, Certificate, PeerKeys, APIKeys, OperatorKey, Settings, EnvFile, OwnEnvFile, ContextFile, manifestFile} {
		path := filepath.Join(dir, name)
		info, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return mended, err
		}

		isKey := name == Certificate || name == PeerKeys || name == APIKeys || name == OperatorKey
		exposed := isKey && info.Mode()&0o007 != 0 || info.Mode()&0o002 != 0
		unreadable := name != OperatorKey && name != ContextFile && !owner.GroupReads(info, group)
		if info.Mode()&fs.ModeSymlink != 0 || !exposed && !unreadable {
			continue
		}

		mode := modeOf(name, group)
		if info.IsDir() {
			mode = 0o755
		}
		if err := os.Chown(path, -1, group); err != nil {
			return mended, err
		}
		if err := os.Chmod(path, mode); err != nil {
			return mended, err
		}
		mended = append(mended, path)
	}
	return mended, nil
}
