package wal

import (
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// GroupOf returns the group whose log is in dir, read from the header of its oldest segment. It is for
// tools that are given only a directory. Errors: os.ErrNotExist if there is no segment, a *CorruptError
// if the header is damaged.
func GroupOf(fs vfs.FS, dir string) (ident.GroupID, error) {
	names, err := segmentNames(fs, dir)
	if err != nil {
		return 0, err
	}
	if len(names) == 0 {
		return 0, fmt.Errorf("%s holds no log segment: %w", dir, os.ErrNotExist)
	}
	seg, err := openSegment(fs, dir, names[0].name)
	if err != nil {
		return 0, err
	}
	return seg.group, seg.release()
}
