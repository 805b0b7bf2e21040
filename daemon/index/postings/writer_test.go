package postings

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// Each record is put in order now and then, also if the items with its term have numbers at regular distances.
func TestAppends_EndsForAllDistances(t *testing.T) {
	t.Parallel()
	for distance := uint32(1); distance <= 1024; distance++ {
		for _, key := range []string{"a", "b", "term"} {
			n := uint32(1)
			for appends([]byte(key), text.Changes{Added: []text.Posting{{Number: n * distance}}}) {
				if n++; n > 40*addedPostings {
					t.Fatalf("term %q: none of %d items at a distance of %d puts the record in order", key, n, distance)
				}
			}
		}
	}
}

// A few large runs cost a search as much as many small ones.
func TestBacklog_CountsRunsAndBytes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		runs, bytes int
		want        Backlog
	}{
		{0, 0, BacklogNone}, {15, 10_000, BacklogSmall},
		{16, 1000, BacklogDue}, {1, 100_000, BacklogDue},
		{64, 5000, BacklogFull}, {2, 3 << 20, BacklogFull},
		{192, 9000, BacklogOverfull}, {2, 6 << 20, BacklogOverfull},
	} {
		if got := backlogOf(c.runs, c.bytes); got != c.want {
			t.Errorf("%d runs of %d bytes have the backlog %d, want %d", c.runs, c.bytes, got, c.want)
		}
	}
}
