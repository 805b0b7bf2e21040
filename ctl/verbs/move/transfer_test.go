package move

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestCopy_SaysHowToContinueAfterAHistoryChange(t *testing.T) {
	t.Parallel()
	flags := copyFlags{to: "new", collections: []string{"films"}, follow: true}
	job := transferJob{plan: &transfer.Plan{Resumes: true}, restart: flags.restartCommand()}
	cause := &client.ProblemError{Problem: api.NewProblem(api.CodeHistoryChanged, "the position is from before a shard reset")}
	wantTry := []string{"tidalctl copy --to new --collection films --follow --again --merge"}

	for lines, want := range map[uint64]api.Effect{0: api.EffectNone, 5: api.EffectApplied} {
		got, ok := errors.AsType[*ctl.ActionError](job.cannotContinue("the copy", cause, transfer.Result{Lines: lines}))
		if !ok {
			t.Fatal("the error is not an ActionError")
		}
		if got.Effect != want || !slices.Equal(got.Try, wantTry) || !strings.Contains(got.What, "shard reset") {
			t.Errorf("after %d lines: %+v, want the effect %q and the advice %q", lines, got, want, wantTry)
		}
	}
}
