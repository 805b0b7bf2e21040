package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// Paths and names used by the backup units in deploy/systemd.
const (
	hostDir        = bundle.SystemDir
	settingsFile   = hostDir + "/backup.env"
	keyFile        = hostDir + "/backup.key"
	recipientsFile = hostDir + "/backup.recipients"
	dropInRoot     = "/etc/systemd/system"
	serviceUser    = "tidal"

	followUnit = "tidal-backup-follow.service"
	saveUnit   = "tidal-backup-save.service"
	saveTimer  = "tidal-backup-save.timer"
	pruneUnit  = "tidal-backup-prune.service"
)

// enabledUnits returns the units that keep backups going.
func enabledUnits() []string {
	return []string{followUnit, saveTimer, "tidal-backup-prune.timer"}
}

// hiddenFromUnits returns the ancestor of dir that the units' sandbox hides or discards, or "" if there is
// none.
func hiddenFromUnits(dir string) string {
	for _, hidden := range []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp", serviceData} {
		if strings.HasPrefix(dir+"/", hidden+"/") {
			return hidden
		}
	}
	return ""
}

// storeDropIn returns a systemd drop-in that lets a unit write to dir. It deliberately omits
// RequiresMountsFor=, which would stop systemd from restarting the follower after a single mount failure. The
// commands check for a missing mount themselves.
func storeDropIn(dir string) string {
	quoted := `"-` + strings.ReplaceAll(dir, "%", "%%") + `"`
	return fmt.Sprintf("# tidalctl backup enable writes this file.\n[Service]\nReadWritePaths=%s\n", quoted)
}

// writeDropIns installs the drop-in for dir in each backup service, or removes it if dir is empty.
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
