//go:build soak && linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A scrub that began before a deletion does not keep the deleted items on a full disk.
func TestSoak_DiskFullDuringAScrub(t *testing.T) {
	const items = 400
	dir, leave := smallDisk(t)
	c := Start(t, Binary(t), Options{Dir: dir, Args: slowScrubs()})
	c.storeFillers("default", items)
	c.restartIntoScrubs()

	tableBytes := func() (bytes int64) {
		tables, _ := filepath.Glob(filepath.Join(dir, "us-east", "groups", "0", "state-*", "*.sst")) // The pattern is valid.
		for _, table := range tables {
			if info, err := os.Stat(table); err == nil { // A compaction may have removed it.
				bytes += info.Size()
			}
		}
		return bytes
	}
	before := tableBytes()
	if before < 4*mib {
		t.Fatalf("the tables have %d bytes before the deletion", before)
	}

	// The member also gives back its log, so the disk is filled again and again.
	const free = 7 * mib
	for n := range items {
		leave(free)
		c.insist("DELETE", fmt.Sprint("/items/f", n), "{}")
	}
	c.Until("the space of the deleted items", func() error {
		leave(free)
		if left := tableBytes(); left > before/4 {
			return fmt.Errorf("the tables have %d of %d bytes", left, before)
		}
		return nil
	})
}
