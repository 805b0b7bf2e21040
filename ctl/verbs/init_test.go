package verbs_test

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
)

// initializedDir returns the directory of a cluster with the members a, b and c.
func initializedDir(t *testing.T) string {
	t.Helper()
	o := setup.Options{Path: t.TempDir(), Name: "prod"}
	for _, host := range []string{"a", "b", "c"} {
		o.Members = append(o.Members, bundle.Member{Name: host, HTTPAddr: host + ":9500", GRPCAddr: host + ":9600"})
	}

	draft, err := setup.Plan(o, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	d, err := draft.Create()
	if err != nil {
		t.Fatal(err)
	}
	return d.Path
}
