package datadir_test

import (
	"errors"
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// tornVotes shows the first readers of the file of votes another disk.
type tornVotes struct {
	vfs.FS
	torn  vfs.FS
	reads int // that are still to see torn
}

func (fs *tornVotes) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if fs.PathBase(name) != "votes" || fs.reads == 0 {
		return fs.FS.Open(name, opts...)
	}
	fs.reads--
	return fs.torn.Open(name, opts...)
}

func TestCheck_TellsAWriteInProgressFromDamage(t *testing.T) {
	t.Parallel()
	disk := simfs.New()
	if err := mustOpen(t, disk).Close(); err != nil {
		t.Fatal(err)
	}
	torn := disk.Clone()
	if err := torn.Flip(disk.PathJoin(root, "votes"), 0, 0); err != nil {
		t.Fatal(err)
	}
	check := func(tornReads int) error {
		fs := &tornVotes{FS: disk, torn: torn, reads: tornReads}
		_, err := datadir.Check(datadir.Options{Path: root, FS: fs, Name: "n1"})
		return err
	}

	if err := check(2); err != nil {
		t.Errorf("beside a member that writes its vote: %v", err)
	}
	if err := check(math.MaxInt); !errors.As(err, new(*durable.CorruptError)) {
		t.Errorf("with damage that stays: %v", err)
	}
}
