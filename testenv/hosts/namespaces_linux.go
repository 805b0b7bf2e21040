package hosts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// isolation returns the attributes for a host's init process, which starts in cgroup.
func isolation(cgroup *os.File) *syscall.SysProcAttr {
	ids := []syscall.SysProcIDMap{{ContainerID: 0, HostID: firstID, Size: 1 << 16}}
	return &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC |
			unix.CLONE_NEWCGROUP,
		UidMappings: ids, GidMappings: ids, GidMappingsEnableSetgroups: true, Credential: &syscall.Credential{},
		UseCgroupFD: true, CgroupFD: int(cgroup.Fd()),
	}
}

// shiftOwners remaps the owner and group of every file in tree into the hosts' id range.
func shiftOwners(tree string) error {
	return filepath.WalkDir(tree, func(path string, _ fs.DirEntry, err error) error {
		var s unix.Stat_t
		if err := errors.Join(err, unix.Lstat(path, &s)); err != nil || s.Uid >= firstID { // A hard link may have been remapped already.
			return err
		}
		if err := os.Lchown(path, firstID+int(s.Uid), firstID+int(s.Gid)); err != nil || s.Mode&unix.S_IFMT == unix.S_IFLNK {
			return err
		}
		return unix.Chmod(path, s.Mode&0o7777) // chown clears the setuid bit, which sudo needs.
	})
}

// ownCgroup returns this process's directory in the unified cgroup hierarchy.
func ownCgroup() (string, error) {
	mounts := []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}
	unified := slices.IndexFunc(mounts, func(dir string) bool {
		var s unix.Statfs_t
		return unix.Statfs(dir, &s) == nil && s.Type == unix.CGROUP2_SUPER_MAGIC
	})
	if unified < 0 {
		return "", errors.New("cgroup v2 is not mounted")
	}

	memberships, err := os.ReadFile("/proc/self/cgroup")
	_, own, _ := strings.Cut("\n"+string(memberships), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	return filepath.Join(mounts[unified], own), err
}
