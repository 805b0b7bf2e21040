package verbs_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestMembers_WaitForAnotherChange(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, args := range []string{"members demote eu-west --yes", "members promote eu-west --yes", "members remove eu-west --confirm=eu-west"} {
		c := &changing{}
		c.answer = func(w http.ResponseWriter, req api.MemberRequest) {
			if len(c.asked) <= 2 {
				reply(w, http.StatusConflict, api.NewProblem(api.CodeChangeInProgress, "another membership change is in progress"))
				return
			}
			reply(w, http.StatusOK, api.MemberChanged{OK: true, Name: req.Name, Index: 9, Settled: true})
		}
		exit, _, errs := run(t, []string{c.start(t)}, strings.Fields(args)...)
		if exit != 0 || len(c.asked) != 3 || strings.Count(errs, "waiting: another membership change is in progress") != 1 {
			t.Fatalf("%s: exit %d after %d requests: %s", args, exit, len(c.asked), errs)
		}
		if c.asked[1].OperationID == c.asked[2].OperationID {
			t.Errorf("%s: the id of a refused operation is used again", args)
		}
	}
}
