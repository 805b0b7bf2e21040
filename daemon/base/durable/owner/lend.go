package owner

import (
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"
)

// Lend gives the owner of directory top access to a new file or directory under it that root could not chown.
// It tries an ACL, and then top's group. Neither grants access to anyone who cannot already use top. Lend
// returns false if the owner is still locked out.
func Lend(file *os.File, top fs.FileInfo) bool {
	info, err := file.Stat()
	if err != nil {
		return false
	}
	has, _ := idsOf(info)
	want, _ := idsOf(top)
	if has.user == want.user || grant(file, want.user, info.IsDir()) == nil {
		return true
	}

	mode := fs.FileMode(0o640)
	if info.IsDir() {
		mode = 0o770 | info.Mode()&fs.ModeSetgid
	}
	groupWrites := top.Mode()&0o020 != 0
	if !groupWrites || !isMember(want) {
		return false
	}
	inGroup := has.group == want.group || file.Chown(unchanged, want.group) == nil
	return inGroup && file.Chmod(mode) == nil
}

// isMember reports whether of.user belongs to of.group. A user with no local account is assumed to belong
// only to the group with the same id.
func isMember(of ids) bool {
	account, err := user.LookupId(strconv.Itoa(of.user))
	if err != nil {
		return of.user == of.group
	}
	groups, _ := account.GroupIds() // On error, check only the primary group.
	return slices.Contains(append(groups, account.Gid), strconv.Itoa(of.group))
}

// Foreign reports whether this process is root and another user owns dir, so that new files in it should be
// chowned to that user.
func Foreign(dir fs.FileInfo) bool {
	has, known := idsOf(dir)
	return known && heir(os.Geteuid(), has, dir.Mode()).user > 0
}

// Same reports whether two files belong to the same user.
func Same(a, b fs.FileInfo) bool {
	first, _ := idsOf(a)
	second, _ := idsOf(b)
	return first.user == second.user
}
