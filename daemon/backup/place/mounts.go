package place

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Mounts are the file systems that a machine has, and those that it is configured to have. Only Linux lists them; elsewhere they are empty.
type Mounts struct {
	mounted    []string // mount points
	configured []string // mount points
	private    []string // the temporary directories that systemd removes when the service of this process ends
	volatile   []string // the mount points of file systems in memory
}

// ReadMounts returns the mounts of this machine, as far as this process may read them.
func ReadMounts() Mounts {
	read := func(file string) string {
		text, _ := os.ReadFile(file) // Without the file, less is known.
		return string(text)
	}

	var units []string
	files, _ := filepath.Glob("/etc/systemd/system/*.mount") // The pattern is valid.
	for _, file := range files {
		units = append(units, read(file))
	}

	m := ParseMounts(read("/proc/self/mountinfo"), read("/etc/fstab"), units)
	for i, point := range m.configured {
		m.configured[i] = RealPath(point)
	}
	return m
}

// ParseMounts returns the mounts in the texts of /proc/self/mountinfo, /etc/fstab and the mount units of systemd.
func ParseMounts(mountinfo, fstab string, units []string) Mounts {
	var m Mounts
	entries := parseMountinfo(mountinfo)
	for _, e := range entries {
		if strings.Contains(e.root, "/systemd-private-") {
			m.private = append(m.private, e.point)
		}
		if e.inMemory {
			m.volatile = append(m.volatile, e.point)
		}
		if !e.bindsItself(entries) {
			m.mounted = append(m.mounted, e.point)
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

// mountEntry is a line of /proc/self/mountinfo.
type mountEntry struct {
	id, parent, device string
	root               string // the directory of the file system that is mounted
	point              string
	inMemory           bool
}

// inMemoryType matches the type of a file system, which follows a field with a single dash.
var inMemoryType = regexp.MustCompile(` - (tmpfs|ramfs|devtmpfs) `)

func parseMountinfo(text string) (entries []mountEntry) {
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) >= 5 {
			e := mountEntry{id: f[0], parent: f[1], device: f[2], root: unescape(f[3]), point: unescape(f[4])}
			e.inMemory = inMemoryType.MatchString(line)
			entries = append(entries, e)
		}
	}
	return entries
}

// bindsItself reports whether a mount shows the same directory that it covers. ReadWritePaths= of systemd makes such mounts, so in a
// service the mount point of a share is listed although the share is missing.
func (e mountEntry) bindsItself(all []mountEntry) bool {
	i := slices.IndexFunc(all, func(other mountEntry) bool { return other.id == e.parent && other.id != e.id })
	if i < 0 || all[i].device != e.device {
		return false
	}
	covered := path.Join(all[i].root, strings.TrimPrefix(e.point, all[i].point))
	return e.root == covered
}

var octalEscape = regexp.MustCompile(`\\[0-3][0-7]{2}`)

// unescape replaces the escapes with which both tables write spaces.
func unescape(field string) string {
	return octalEscape.ReplaceAllStringFunc(field, func(escape string) string {
		value, _ := strconv.ParseUint(escape[1:], 8, 8) // The pattern admits only valid numbers.
		return string([]byte{byte(value)})
	})
}

// PointOf returns the mount point of the file system that has a directory; empty: that is the root file system, or unknown.
// The directory must be a RealPath, here and in the other methods.
func (m Mounts) PointOf(dir string) string { return innermost(m.mounted, dir) }

// Missing returns the mount point above a directory at which no file system is mounted, although one should be; empty: there is none.
// former is a further mount point at which one is expected, or empty.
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

// IsPrivate reports whether systemd removes a directory when the service of this process ends.
func (m Mounts) IsPrivate(dir string) bool {
	point := innermost(m.private, dir)
	return point != "" && point == m.PointOf(dir)
}

// InMemory reports whether a directory is on a file system that ends with the next boot.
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
