package place

import (
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

const (
	rootMount  = "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	shareMount = "30 20 0:50 / /backups rw - nfs4 nas:/orders rw\n"
	shareEntry = "/dev/sda1 / ext4 defaults 0 1\nnas:/orders /backups/ nfs nofail 0 0\n/swap none swap sw 0 0\n"
)

// parseMounts is like newMounts, but takes the mount table in the format of /proc/self/mountinfo.
func parseMounts(t *testing.T, text, fstab string, units []string) Mounts {
	t.Helper()
	table, err := mountinfo.GetMountsFromReader(strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return newMounts(table, fstab, units)
}

func TestMounts_Missing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mountinfo, fstab, unit string
		dir, former            string
		want                   string
	}{
		"a share that is mounted":     {mountinfo: rootMount + shareMount, fstab: shareEntry, dir: "/backups/orders"},
		"a share that is not":         {mountinfo: rootMount, fstab: shareEntry, dir: "/backups/orders", want: "/backups"},
		"the mount point itself":      {mountinfo: rootMount, fstab: shareEntry, dir: "/backups", want: "/backups"},
		"a name that begins alike":    {mountinfo: rootMount, fstab: shareEntry, dir: "/backups2/orders"},
		"a comment":                   {mountinfo: rootMount, fstab: "#nas:/orders /backups nfs\n", dir: "/backups/orders"},
		"a space":                     {mountinfo: rootMount, fstab: `nas:/o /my\040share nfs`, dir: "/my share/orders", want: "/my share"},
		"a unit":                      {mountinfo: rootMount, unit: "[Mount]\nWhat=nas:/o\nWhere=/backups\n", dir: "/backups/orders", want: "/backups"},
		"an earlier backup":           {mountinfo: rootMount, former: "/backups", dir: "/backups/orders", want: "/backups"},
		"a system without the tables": {fstab: shareEntry, former: "/backups", dir: "/backups/orders"},
		"another share further down":  {mountinfo: rootMount + "30 20 0:50 / /backups/orders rw - nfs4 nas:/orders rw\n", fstab: shareEntry, dir: "/backups/orders"},
		"a bind mount of a directory": {mountinfo: rootMount + "30 20 8:1 /srv/backups /backups rw - ext4 /dev/sda1 rw\n", fstab: shareEntry, dir: "/backups/orders"},
		"a service with the share":    {mountinfo: rootMount + shareMount + "31 30 0:50 /orders /backups/orders rw - nfs4 nas:/orders rw\n", fstab: shareEntry, dir: "/backups/orders"},
		"a service without the share": {
			mountinfo: rootMount + "30 20 8:1 /backups /backups rw - ext4 /dev/sda1 rw\n31 30 8:1 /backups/orders /backups/orders rw - ext4 /dev/sda1 rw\n",
			fstab:     shareEntry, dir: "/backups/orders", want: "/backups",
		},
	} {
		if got := parseMounts(t, c.mountinfo, c.fstab, []string{c.unit}).Missing(c.dir, c.former); got != c.want {
			t.Errorf("%s: %q is missing, want %q", name, got, c.want)
		}
	}
}

func TestMounts_IsPrivate(t *testing.T) {
	t.Parallel()
	m := parseMounts(t, rootMount+"30 20 8:1 /tmp/systemd-private-0a-tidal.service-x/tmp /tmp rw - ext4 /dev/sda1 rw\n31 30 0:50 / /tmp/share rw - nfs4 nas:/orders rw\n", "", nil)
	for dir, want := range map[string]bool{"/tmp/orders": true, "/tmp/share/orders": false, "/backups": false} {
		if got := m.IsPrivate(dir); got != want {
			t.Errorf("IsPrivate(%s) = %v", dir, got)
		}
	}
}

func FuzzParseMounts(f *testing.F) {
	f.Add(shareEntry, "/backups/orders")
	f.Fuzz(func(t *testing.T, fstab, dir string) {
		m := parseMounts(t, rootMount+shareMount, fstab, []string{fstab})
		if missing := m.Missing(dir, ""); missing != "" && missing == m.PointOf(dir) {
			t.Fatalf("%q is both mounted and missing", missing)
		}
	})
}

func TestMounts_InMemory(t *testing.T) {
	t.Parallel()
	// The kernel allows a mount to have an empty source, as /run has here.
	m := parseMounts(t, rootMount+"21 20 0:20 / /run rw - tmpfs  rw\n22 21 8:17 / /run/media/disk rw - ext4 /dev/sdb1 rw\n", "", nil)
	for dir, want := range map[string]bool{"/run/orders": true, "/run/media/disk/orders": false, "/running": false, "/backups": false} {
		if got := m.InMemory(dir); got != want {
			t.Errorf("InMemory(%s) = %t", dir, got)
		}
	}
}
