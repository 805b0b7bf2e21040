package systemd

import (
	"cmp"
	"errors"
	"os/user"
	"strconv"
)

// IDs returns the user and group ids with which u runs. A unit may specify names or numbers.
func (u Unit) IDs() (uid, gid int, _ error) {
	name, group := cmp.Or(u.User, "root"), u.Group
	if account, err := user.Lookup(name); err == nil {
		name = account.Uid
		group = cmp.Or(group, account.Gid)
	}
	if found, err := user.LookupGroup(group); err == nil {
		group = found.Gid
	}

	uid, badUser := strconv.Atoi(name)
	gid, badGroup := strconv.Atoi(cmp.Or(group, name))
	if badUser != nil || badGroup != nil {
		return 0, 0, errors.New("the user or group of " + u.Name + " does not exist")
	}
	return uid, gid, nil
}
