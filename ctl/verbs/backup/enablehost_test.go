package backup

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/hoststep"
)

func TestChooseHost(t *testing.T) {
	t.Parallel()
	var (
		missing   = hoststep.StoreReport{}
		empty     = hoststep.StoreReport{Exists: true}
		store     = hoststep.StoreReport{Exists: true, HasBackups: true}
		foreign   = hoststep.StoreReport{Exists: true, HasBackups: true, Refusal: "another cluster's"}
		unmounted = hoststep.StoreReport{Refusal: "not mounted"}
	)
	for name, c := range map[string]struct {
		a, b         hoststep.StoreReport
		former, want string // want is empty for a refusal
	}{
		"a new directory":                 {missing, missing, "", "a"},
		"a directory that was lost":       {missing, missing, "b", "b"},
		"a directory that was made":       {missing, empty, "a", "b"},
		"an existing store":               {empty, store, "a", "b"},
		"two stores":                      {store, store, "b", "b"},
		"another cluster's store":         {empty, foreign, "", ""},
		"a disk that is not mounted":      {missing, unmounted, "", ""},
		"a share that one host has still": {unmounted, empty, "", "b"},
	} {
		got, err := chooseHost([]hostReport{{"a", c.a}, {"b", c.b}}, c.former)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: chose %q, want %q: %v", name, got, c.want, err)
		}
	}
}
