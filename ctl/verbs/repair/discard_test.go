package repair

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRemainingError_QuotesPathsButNotThePattern(t *testing.T) {
	r := api.Cleared{Region: "db1", Remaining: []api.Kept{{Name: "/srv/my data.restore-copy"}, {Name: "/srv/my data/lost+found/tidal.*"}}}
	failure, ok := errors.AsType[*ctl.ActionError](remainingError(r, errors.New("no login")))

	const want = `rm -r '/srv/my data.restore-copy' '/srv/my data/lost+found/tidal.'* `
	if !ok || failure.Exit != exitcode.Partial || !strings.HasPrefix(failure.Try[0], want) {
		t.Errorf("the error is %+v, want exit code 3 and the advice %s", failure, want)
	}
}
