package replica_test

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

func TestReplica_BeginInProposesOnlyInItsTerm(t *testing.T) {
	r := single(t, newDisk(1), nil)
	first := <-begin(t, r, "a", consensus.AckQuorum)
	if first.err != nil {
		t.Fatal(first.err)
	}
	write := func(term uint64) (replica.Result, error) {
		wait, err := r.BeginIn(term, signal("b"))
		if err != nil {
			t.Fatal(err)
		}
		return wait(deadline(t))
	}
	_, err := write(first.res.ID.Term + 1)
	if _, refused := errors.AsType[*command.NotLeaderError](err); !refused {
		t.Errorf("in another term: %v, want a command.NotLeaderError", err)
	}
	if res, err := write(first.res.ID.Term); err != nil || res.ID.Index != first.res.ID.Index+1 {
		t.Errorf("in its term: entry %s, %v; want the one after %s", res.ID, err, first.res.ID)
	}
}
