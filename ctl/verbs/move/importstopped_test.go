package move

import (
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Rows that were sent may be applied although the signal came before their acknowledgement.
func TestImport_StoppedBeforeTheFirstAcknowledgement(t *testing.T) {
	t.Parallel()
	for applied, want := range []api.Effect{api.EffectUnknown, api.EffectApplied} {
		err := (&importRun{tableImport: new(tableImport)}).stopped(&ctl.InterruptedError{Signal: syscall.SIGTERM}, load.Result{Applied: uint64(applied)}, &importer.RefusedFile{})
		if f := ctl.Explain(err, ctl.ImpactChange); f.Effect != want || f.Exit != exitcode.Terminated {
			t.Errorf("%d rows applied: effect %s, exit %d; want %s, 143", applied, f.Effect, f.Exit, want)
		}
	}
}
