package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
)

// The files and the user of the backup units in deploy/systemd.
const (
	hostDir        = bundle.SystemDir
	settingsFile   = hostDir + "/backup.env"
	keyFile        = hostDir + "/backup.key"
	recipientsFile = hostDir + "/backup.recipients"
	dropInRoot     = "/etc/systemd/system"
	serviceUser    = "tidal"

	followUnit = "tidal-backup-follow.service"
	saveUnit   = "tidal-backup-save.service"
	pruneUnit  = "tidal-backup-prune.service"
)

// enabledUnits returns the units that keep backups going.
func enabledUnits() []string {
	return []string{followUnit, "tidal-backup-save.timer", "tidal-backup-prune.timer"}
}

// hiddenFromUnits returns the directory above dir that the sandbox of the units hides or discards; empty: there is none.
func hiddenFromUnits(dir string) string {
	for _, hidden := range []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp", serviceData} {
		if strings.HasPrefix(dir+"/", hidden+"/") {
			return hidden
		}
	}
	return ""
}

// withVariables returns the text of an EnvironmentFile in which some variables have new values. All other lines stay, such as the
// credentials of a bucket.
func withVariables(text string, values map[string]string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(line, "=")
		if _, replaced := values[strings.TrimSpace(name)]; !replaced {
			out.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}

	for _, name := range slices.Sorted(maps.Keys(values)) {
		out.WriteString(name + "=" + quotedValue(values[name]) + "\n")
	}
	return out.String()
}

var plainValue = regexp.MustCompile(`^[\w/:.,=@-]*$`)

func quotedValue(value string) string {
	switch {
	case plainValue.MatchString(value):
		return value
	case !strings.Contains(value, "'"):
		return "'" + value + "'"
	}
	return `"` + environmentEscaper.Replace(value) + `"`
}

// storeDropIn returns the settings with which a unit may write in a directory. It has no RequiresMountsFor=, with which systemd would
// not start the follower again after a mount has failed once. The commands refuse a missing file system themselves.
func storeDropIn(dir string) string {
	quoted := `"-` + strings.ReplaceAll(dir, "%", "%%") + `"`
	return fmt.Sprintf("# tidalctl backup enable writes this file.\n[Service]\nReadWritePaths=%s\n", quoted)
}

// writeDropIns gives each service the drop-in for a directory, or removes it if dir is empty.
func writeDropIns(dir string) error {
	for _, unit := range []string{followUnit, saveUnit, pruneUnit} {
		file := filepath.Join(dropInRoot, unit+".d", "tidal-store.conf")
		if dir == "" {
			if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			continue
		}

		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := bundle.WriteFile(file, []byte(storeDropIn(dir)), 0o644, bundle.NoGroup); err != nil {
			return err
		}
	}
	return nil
}
