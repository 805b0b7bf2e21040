package move

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
)

func TestImport_SaysWhereEarlierRefusalsAre(t *testing.T) {
	t.Parallel()
	const (
		skipped = "skipped 900 that were imported before (--again counts them once more)"
		refused = "the cluster refused 300 of those at the time"
	)

	for listed, want := range map[uint64][]string{
		0:   {skipped, refused},
		256: {skipped, refused, "refused.csv lists 256 of them again"},
	} {
		a := importAnswer{Kind: "signals", Collection: "shop"}
		a.complete(load.Result{Skipped: 900, RefusedEarlier: 300}, &importer.RefusedFile{Path: "refused.csv", Earlier: listed}, time.Second)

		got := importDocument(a).View(false).Notes
		if !slices.Equal(got, want) || a.OK {
			t.Errorf("%d rows listed again: ok is %t, and the notes are %q; want false and %q", listed, a.OK, got, want)
		}
	}
}
