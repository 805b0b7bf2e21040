package hosts

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

func TestRedeleteSource_NamesTheHistoryOfAnIndex(t *testing.T) {
	t.Parallel()
	const history = "7f3a9c21d4e85b60"
	for name, tc := range map[string]struct {
		point restoration.Point
		want  string
	}{
		"a point in the log":      {restoration.Point{Target: "index=42", Index: 42, UsesLog: true, History: history}, "/backups@index=42:7f3a9c21"},
		"a log without a history": {restoration.Point{Target: "index=42", Index: 42, UsesLog: true}, "/backups@index=42"},
		"a backup alone":          {restoration.Point{Target: "nightly", Index: 42, History: history}, "/backups@nightly"},
	} {
		if got := redeleteSource(restoration.Plan{Store: "/backups", Point: tc.point}); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
