package stores

import (
	"fmt"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// codeNotMounted is the error code for an attempt to create a store on the wrong file system.
const codeNotMounted = "not_mounted"

// Destination is a store that a command is about to write to, and the file system that it is on.
type Destination struct {
	place.Place
	realDir  string // Dir with symbolic links resolved
	hasStore bool
	mounts   place.Mounts
}

// Locate parses a store argument and, for a directory, inspects the file system that it is on.
func Locate(text string) (Destination, error) {
	p, err := Parse(text)
	if err != nil || p.Dir == "" {
		return Destination{Place: p}, err
	}

	// Access the directory before reading the mount table, to trigger any automounter.
	d := Destination{Place: p, realDir: place.RealPath(p.Dir), hasStore: place.HasStore(p.Dir)}
	d.mounts = place.ReadMounts()
	return d, nil
}

// IsNew reports whether the destination is a directory without a store.
func (d Destination) IsNew() bool { return d.Dir != "" && !d.hasStore }

// Mount returns the directory and its mount point. The result is zero for a bucket or a directory on the root
// file system.
func (d Destination) Mount() api.BackupDirectory {
	point := d.mounts.PointOf(d.realDir)
	if point == "" {
		return api.BackupDirectory{}
	}
	return api.BackupDirectory{Directory: d.realDir, MountPoint: point}
}

// Check returns an error if a new store would be created on the local disk because the expected file system
// is not mounted. former is the previous backup's location, or zero. For an existing store such problems are
// only warnings, so that it keeps working.
func (d Destination) Check(former api.BackupDirectory) (warnings []string, _ error) {
	if d.Dir == "" {
		return nil, nil
	}
	if element := d.Doubt(); element != "" {
		warnings = append(warnings, fmt.Sprintf("warning: the store %s is a directory on this machine, although its path contains %s", d.Dir, element))
	}

	problem := d.mountProblem(former)
	switch {
	case problem == "":
		return warnings, nil
	case d.hasStore:
		return append(warnings, "warning: "+problem), nil
	}
	return warnings, &cmderr.RefusedError{
		Code:   codeNotMounted,
		Detail: problem + "; if you do want the store there, first run mkdir -p " + words.Quote(filepath.Join(d.Dir, "backups")),
		Try:    []string{"findmnt --target " + words.Quote(filepath.Dir(d.Dir))},
	}
}

func (d Destination) mountProblem(former api.BackupDirectory) string {
	if d.mounts.IsPrivate(d.realDir) {
		return d.Dir + " is in a temporary directory that systemd removes when this service stops"
	}

	if former.Directory != d.realDir {
		former.MountPoint = ""
	}
	point := d.mounts.Missing(d.realDir, former.MountPoint)
	switch point {
	case "":
		return ""
	case former.MountPoint:
		return fmt.Sprintf("earlier backups in %s went to a file system at %s, which is not mounted, so this one goes to the underlying disk", d.Dir, point)
	}
	return fmt.Sprintf("this machine is configured to mount a file system at %s, which is not mounted, so a backup in %s goes to the underlying disk", point, d.Dir)
}

// CheckDestination calls Locate and Check, and prints any warnings. former may be nil, and is called only for
// a directory that has no store yet.
func CheckDestination(f *kit.Factory, text string, former func() api.BackupDirectory) (Destination, error) {
	d, err := Locate(text)
	if err != nil {
		return d, err
	}

	var earlier api.BackupDirectory
	if d.IsNew() && former != nil {
		earlier = former()
	}
	warnings, err := d.Check(earlier)
	for _, warning := range warnings {
		f.Note(warning)
	}
	return d, err
}
