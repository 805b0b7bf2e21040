package drill

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

func TestAdviseOnForeignDir_ReplacesOnlyTheAdviceForAnOutdatedDirectory(t *testing.T) {
	dir := &setup.Dir{Path: "stage"}
	const sync = "tidalctl hosts sync"

	for code, wantSync := range map[string]bool{kit.CodeStaleDirectory: false, "members_differ": true} {
		err := ctl.Failed(notRotated, &ctl.RefusedError{Code: code, Try: []string{sync}})
		fault := ctl.Explain(adviseOnForeignDir(err, dir, "prod"), ctl.ImpactChange)

		namesContext := strings.Contains(strings.Join(fault.Try, "\n"), "the members of prod were asked")
		if fault.Exit != ctl.ExitRefused || slices.Contains(fault.Try, sync) != wantSync || namesContext == wantSync {
			t.Errorf("%s: %+v", code, fault)
		}
	}
}
