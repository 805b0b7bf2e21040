package install

import (
	"cmp"
	"os"
	"os/user"
	"strconv"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/systemd"
)

// serviceUser is the user and the group that tidald.service runs as.
const serviceUser = "tidal"

// groupOf returns the group that reads the files in dir: that of the service if they are in its directory, or else bundle.NoGroup.
// unit may be nil.
func groupOf(dir string, unit *systemd.Unit) int {
	if _, gid, ok := idsOf(unit); ok && dir == bundle.SystemDir {
		return gid
	}
	return bundle.NoGroup
}

// idsOf returns the user and the group of a service, if they exist and this process may give files to them. Without a unit, they are
// those of the package.
func idsOf(unit *systemd.Unit) (uid, gid int, ok bool) {
	name, group := serviceUser, ""
	if unit != nil {
		name, group = unit.User, unit.Group
	}

	// A unit may have names or numbers.
	if u, err := user.Lookup(name); err == nil {
		name, group = u.Uid, cmp.Or(group, u.Gid)
	}
	if g, err := user.LookupGroup(group); err == nil {
		group = g.Gid
	}
	uid, uidErr := strconv.Atoi(name)
	gid, gidErr := strconv.Atoi(cmp.Or(group, name))
	return uid, gid, uidErr == nil && gidErr == nil && os.Geteuid() == 0
}
