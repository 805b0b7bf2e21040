package lifecycle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// The log is kept while there is room, and gives its space back when the disk is full.
func TestKeepLog_GivesWayOnAFullDisk(t *testing.T) {
	t.Parallel()
	l, fs := loneOnSimulatedDisk(t)
	for i := range 800 {
		l.write(fmt.Sprint(i, strings.Repeat("x", 200)))
	}
	log := l.Sound().Log
	first, size := log.FirstIndex(), log.BytesAfter(0)
	if l.keepLog(); log.FirstIndex() != first {
		t.Fatalf("with room, the log begins at %d, and began at %d", log.FirstIndex(), first)
	}
	fs.SetQuota(fs.Used() + fs.Used()/10)
	if l.opts.Space.Measure(); !l.opts.Space.Now().Full {
		t.Fatalf("disk %+v", l.opts.Space.Now())
	}
	fs.SetQuota(0) // for the flush; the measurement stays
	if l.keepLog(); log.BytesAfter(0) >= size {
		t.Errorf("on a full disk, the log still has %d of %d bytes", log.BytesAfter(0), size)
	}
}

// reportsFree is a disk of 1 GiB that reports the free space which the test sets.
type reportsFree struct {
	vfs.FS
	bytes uint64
}

func (fs *reportsFree) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: fs.bytes}, nil
}

// The data of a replica whose write has failed is kept as evidence, unless it would keep the disk full.
func TestInstall_KeepsNoDataOfAnOverflow(t *testing.T) {
	t.Parallel()
	for _, full := range []bool{false, true} {
		fs := &reportsFree{FS: vfs.NewMem(), bytes: 1 << 30}
		l := &lone{t: t, fs: fs}
		l.begin()
		l.write("i")
		k := l.Maintainer
		a, err := k.reseeder.startFetch().Fetch(t.Context(), sourceOf{k}, snapshot.Request{Always: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := k.decision.take(string(CauseStateError), "", ident.EntryID{}); err != nil {
			t.Fatal(err)
		}

		if full {
			fs.bytes = 100 << 20
		}
		if err := k.reseeder.install(a, source{Source: Source{ID: 1}, m: k}); err != nil {
			t.Fatal(err)
		}
		if kept := len(k.kept.now()) > 0; kept == full {
			t.Errorf("full disk: %t, data kept: %t", full, kept)
		}
	}
}
