package onhost

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// A restore changes these variables in the host's tidald.env.
const (
	EnvRestore   = "TIDAL_RESTORE"
	EnvClusterID = "TIDAL_CLUSTER_ID"
)

func (h Host) variables() (map[string]string, error) { return bundle.Manifest{}.Environment(h.Dir) }

// setVariables sets values in tidald.env, and keeps its other lines. An empty value removes the variable.
func (h Host) setVariables(values map[string]string) error {
	path := place.RealPath(filepath.Join(h.Dir, bundle.OwnEnvFile))
	former, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	var text strings.Builder
	for line := range strings.Lines(string(keyfile.Text(former))) {
		name, _, _ := strings.Cut(line, "=")
		if _, replaced := values[strings.TrimSpace(name)]; !replaced {
			text.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] != "" {
			text.WriteString(name + "=" + quoted(values[name]) + "\n")
		}
	}

	if text.String() == string(former) {
		return nil
	}

	// The member reads the file too, when it checks whether it could restart.
	return bundle.WriteFile(path, []byte(text.String()), 0o640, h.Group)
}

// quoted quotes value without escapes, which keyfile.AddVariables does not accept.
func quoted(value string) string {
	if strings.Contains(value, "'") {
		return `"` + value + `"`
	}
	return "'" + value + "'"
}
