package replica_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

func TestCommitStalled_CountsOnlyWhileEntriesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		var all []*replica.Replica
		for id := ident.MemberID(1); id <= 3; id++ {
			all = append(all, start(t, n, options(id, newDisk(1, 2, 3), n)))
		}
		leader := leads(t, all...)
		id := leader.Status().Leader
		eventually(t, "the first commit", func() bool { return leader.Status().Applied == leader.Status().Last })

		n.isolate(id, true)
		if stalled := leader.CommitStalled(); stalled != 0 {
			t.Fatalf("an idle leader has stalled for %s", stalled)
		}

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _, _ = leader.Write(ctx, signal("a")) }()
		eventually(t, "a stall", func() bool { return leader.CommitStalled() > 0 })

		n.isolate(id, false)
		eventually(t, "the end of the stall", func() bool { return leader.CommitStalled() == 0 })
	})
}
