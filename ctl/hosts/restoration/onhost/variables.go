package onhost

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// A restore removes these variables from the host's tidald.env, because they would bind the member to other data.
const (
	EnvRestore   = "TIDAL_RESTORE"
	EnvClusterID = "TIDAL_CLUSTER_ID"
)

// removeVariables removes the named variables from tidald.env, and keeps its other lines.
func (h Host) removeVariables(names ...string) error {
	path := place.RealPath(filepath.Join(h.Dir, bundle.OwnEnvFile))
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	lines := slices.Collect(strings.Lines(string(keyfile.Text(content))))
	kept := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains(names, strings.TrimSpace(name))
	})
	if len(kept) == len(lines) {
		return nil
	}

	// The member reads the file too, when it checks whether it could restart.
	return bundle.WriteFile(path, []byte(strings.Join(kept, "")), 0o640, h.Group)
}
