package owner

import (
	"encoding/binary"
	"os"

	"golang.org/x/sys/unix"
)

// The format of the attribute system.posix_acl_access, as in linux/posix_acl_xattr.h.
const (
	aclVersion = 2
	aclNoID    = 1<<32 - 1

	aclOwner = 0x01
	aclUser  = 0x02
	aclGroup = 0x04
	aclMask  = 0x10
	aclOther = 0x20
)

// grant sets a POSIX ACL that lets user read file or, if it is a directory, also write to it. The file's
// owner needs no privileges for this.
func grant(file *os.File, user int, isDir bool) error {
	const read, write, enter = 0o4, 0o2, 0o1
	var reads, lent uint16 = read, read
	if isDir {
		reads = read | enter
		lent = read | write | enter
	}

	list := binary.LittleEndian.AppendUint32(nil, aclVersion)
	add := func(tag, rights uint16, id uint32) {
		list = binary.LittleEndian.AppendUint16(list, tag)
		list = binary.LittleEndian.AppendUint16(list, rights)
		list = binary.LittleEndian.AppendUint32(list, id)
	}
	add(aclOwner, reads|write, aclNoID)
	add(aclUser, lent, uint32(user))
	add(aclGroup, reads, aclNoID)
	add(aclMask, lent, aclNoID)
	add(aclOther, 0, aclNoID)
	return unix.Fsetxattr(int(file.Fd()), "system.posix_acl_access", list, 0)
}
