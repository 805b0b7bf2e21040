package progress

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestBacklog_EstimatesFromBytes(t *testing.T) {
	for name, tc := range map[string]struct {
		megabytes []int64 // after each batch, two seconds apart
		wantMS    int64   // 0 for no estimate
	}{
		"too early":     {[]int64{10, 9}, 0},
		"shrinking":     {[]int64{10, 9, 8}, 16_000},
		"a short burst": {[]int64{10, 12, 14}, 0},
		"growing":       {[]int64{10, 11, 12, 13, 14, 15}, api.NeverMS},
		"after a burst": {[]int64{10, 30, 29, 28, 27, 26, 25}, 50_000},
	} {
		var b Backlog
		now := time.Unix(0, 0)
		b.Observe(now, 1, nil)
		for i, size := range tc.megabytes {
			now = now.Add(2 * time.Second)
			b.Observe(now, uint64(2+i), func(uint64) int64 { return size << 20 })
		}

		var got int64
		if eta := b.ETAMS(); eta != nil {
			got = *eta
		}
		if got != tc.wantMS {
			t.Errorf("%s: %d ms are left, want %d", name, got, tc.wantMS)
		}
	}
}
