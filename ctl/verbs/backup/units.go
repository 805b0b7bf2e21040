package backup

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// Paths and names used by the backup units in deploy/systemd.
const (
	hostDir      = bundle.SystemDir
	settingsFile = hostDir + "/backup.env"
	keyFile      = hostDir + "/backup.key"
	serviceUser  = "tidal"

	agentUnit = "tidal-backup.service"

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
