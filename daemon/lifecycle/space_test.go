package lifecycle

import (
	"fmt"
	"strings"
	"testing"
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
