package ops_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/testenv"
)

func TestOperations_RecordTheirOutcomes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b", "c"), "a")
	m.Lead(2, 1)
	recorded := journal.New(journal.Options{})
	parts := m.Parts(t, opstest.Options{Remote: opstest.Statuses{}, Journal: recorded})

	// b does not respond, so the transfer to it is refused.
	_, _ = promote(t, parts.Ops, api.PromoteRequest{Region: "b", DryRun: true})
	_, _ = promote(t, parts.Ops, api.PromoteRequest{Region: "b", OperationID: "refused"})
	_, _ = promote(t, parts.Ops, api.PromoteRequest{Region: "a", OperationID: "done"})

	var ended []journal.OperationEnded
	for _, e := range recorded.All() {
		if f, ok := e.Fact.(journal.OperationEnded); ok {
			ended = append(ended, f)
		}
	}
	if len(ended) != 2 {
		t.Fatalf("recorded %+v, want the two operations that are no dry runs", ended)
	}
	if f := ended[0]; f.Op != "refused" || f.Name != "b" || f.State != api.OperationFailed || f.Code == "" || f.Detail == "" {
		t.Errorf("the refusal is recorded as %+v", f)
	}
	if f := ended[1]; f.Op != "done" || f.State != api.OperationDone || f.Code != "" || !f.Unchanged {
		t.Errorf("the promotion of the leader is recorded as %+v", f)
	}
}
