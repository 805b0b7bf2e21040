package install

import (
	"os"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
)

// serviceUser is the user and the group that tidald.service runs as.
const serviceUser = "tidal"

// groupOf returns the group that must be able to read the files in dir: the service's group if dir is its
// directory, and otherwise bundle.NoGroup. unit may be nil.
func groupOf(dir string, unit *systemd.Unit) int {
	if _, gid, ok := idsOf(unit); ok && dir == bundle.SystemDir {
		return gid
	}
	return bundle.NoGroup
}

// idsOf returns the service's user and group ids, if they exist and this process may chown files to them. If
// unit is nil, it uses the package's defaults.
func idsOf(unit *systemd.Unit) (uid, gid int, ok bool) {
	if unit == nil {
		unit = &systemd.Unit{User: serviceUser}
	}

	uid, gid, err := unit.IDs()
	return uid, gid, err == nil && unit.User != "" && os.Geteuid() == 0
}
