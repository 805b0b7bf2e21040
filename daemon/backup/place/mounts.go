package place

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Mounts describes a machine's mounted and configured file systems. It is empty on systems other than Linux.
type Mounts struct {
	mounted    []string // mount points
	configured []string // mount points
	private    []string // temporary directories that systemd removes when this service stops
	volatile   []string // the mount points of file systems in memory
}

// ReadMounts returns the mounts of this machine, as far as this process may read them.
func ReadMounts() Mounts {
	if runtime.GOOS != "linux" {
		return Mounts{}
	}

	read := func(file string) string {
		text, _ := os.ReadFile(file) // A missing file only makes the checks less complete.
		return string(text)
	}

	var units []string
	files, _ := filepath.Glob("/etc/systemd/system/*.mount") // The pattern is valid.
	for _, file := range files {
		units = append(units, read(file))
	}

	table, _ := mountinfo.GetMounts(nil) // Without the table, no file system counts as missing.
	m := newMounts(table, read("/etc/fstab"), units)
	for i, point := range m.configured {
		m.configured[i] = RealPath(point)
	}
	return m
}

// newMounts combines the kernel's mount table with the contents of /etc/fstab and of systemd mount units.
func newMounts(table []*mountinfo.Info, fstab string, units []string) Mounts {
	var m Mounts
	for _, mount := range table {
		if strings.Contains(mount.Root, "/systemd-private-") {
			m.private = append(m.private, mount.Mountpoint)
		}
		if slices.Contains([]string{"tmpfs", "ramfs", "devtmpfs"}, mount.FSType) {
			m.volatile = append(m.volatile, mount.Mountpoint)
		}
		if !bindsItself(mount, table) {
			m.mounted = append(m.mounted, mount.Mountpoint)
		}
	}
	if len(m.mounted) == 0 { // Nothing shows that a file system is missing.
		return Mounts{}
	}

	for line := range strings.Lines(fstab) {
		fields := strings.Fields(line)
		if len(fields) >= 2 && !strings.HasPrefix(fields[0], "#") && path.IsAbs(fields[1]) {
			m.configured = append(m.configured, path.Clean(unescape(fields[1])))
		}
	}
	for _, unit := range units {
		if where := whereSetting.FindStringSubmatch(unit); where != nil {
			m.configured = append(m.configured, path.Clean(strings.TrimSpace(where[1])))
		}
	}
	return m
}

var whereSetting = regexp.MustCompile(`(?m)^\s*Where\s*=\s*(/.*)$`)

// bindsItself reports whether mount binds a directory onto itself. systemd's ReadWritePaths= creates such
// mounts, so inside a service a share's mount point is listed even when the share is not mounted.
func bindsItself(mount *mountinfo.Info, table []*mountinfo.Info) bool {
	i := slices.IndexFunc(table, func(other *mountinfo.Info) bool { return other.ID == mount.Parent && other.ID != mount.ID })
	if i < 0 {
		return false
	}

	parent := table[i]
	sameDevice := parent.Major == mount.Major && parent.Minor == mount.Minor
	covered := path.Join(parent.Root, strings.TrimPrefix(mount.Mountpoint, parent.Mountpoint))
	return sameDevice && mount.Root == covered
}

var octalEscape = regexp.MustCompile(`\\[0-3][0-7]{2}`)

// unescape decodes the octal escapes that fstab uses for spaces.
func unescape(field string) string {
	return octalEscape.ReplaceAllStringFunc(field, func(escape string) string {
		value, _ := strconv.ParseUint(escape[1:], 8, 8) // The pattern admits only valid numbers.
		return string([]byte{byte(value)})
	})
}

// PointOf returns the mount point of the file system that contains dir, or "" if that is the root file system
// or unknown. Here and in the other methods, dir must be a result of RealPath.
func (m Mounts) PointOf(dir string) string { return innermost(m.mounted, dir) }

// Missing returns the mount point above dir that should be mounted but is not, or "" if there is none. former
// is an optional additional mount point that is expected to be mounted.
func (m Mounts) Missing(dir, former string) string {
	if len(m.mounted) == 0 {
		return ""
	}

	expected := innermost(append([]string{former}, m.configured...), dir)
	if len(expected) > len(m.PointOf(dir)) {
		return expected
	}
	return ""
}

// IsPrivate reports whether systemd removes dir when this process's service stops.
func (m Mounts) IsPrivate(dir string) bool {
	point := innermost(m.private, dir)
	return point != "" && point == m.PointOf(dir)
}

// InMemory reports whether dir is on an in-memory file system, which does not survive a reboot.
func (m Mounts) InMemory(dir string) bool {
	point := innermost(m.volatile, dir)
	return point != "" && len(point) >= len(m.PointOf(dir))
}

// innermost returns the longest of the mount points that is dir or is above it. It ignores the root directory.
func innermost(points []string, dir string) (found string) {
	for _, point := range points {
		if len(point) > max(len(found), 1) && strings.HasPrefix(dir+"/", point+"/") {
			found = point
		}
	}
	return found
}

// RealPath returns an absolute path without symbolic links, as far as it exists.
func RealPath(dir string) string {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		return resolved
	}
	parent := filepath.Dir(dir)
	if parent == dir {
		return dir
	}
	return filepath.Join(RealPath(parent), filepath.Base(dir))
}
