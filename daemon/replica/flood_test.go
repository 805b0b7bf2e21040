package replica_test

import (
	"context"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/consensus"
)

// While the applier makes no progress, a flood stays in the queue, and leaves no work behind when its callers give up.
func TestReplica_ProposesNoMoreThanItCanApply(t *testing.T) {
	flood := strings.Repeat("f", 200)
	large := signal(flood)
	for _, ack := range []consensus.Ack{consensus.AckQuorum, consensus.AckLeader} {
		d := newDisk(1)
		r := single(t, d, nil)
		d.applies.shut()

		var waits []func(context.Context) error
		for range 10_000 {
			wait, err := r.Begin(large, ack)
			if err != nil {
				t.Fatal(err)
			}
			waits = append(waits, func(ctx context.Context) error { _, err := wait(ctx); return err })
		}
		eventually(t, "a proposal", func() bool { return r.Status().Durable > r.Status().Applied })

		left, leave := context.WithCancel(t.Context())
		leave()
		for _, wait := range waits {
			_ = wait(left) // The state shows which of them were proposed.
		}
		d.applies.open()
		if _, err := r.Write(deadline(t), signal("after")); err != nil {
			t.Fatal(err)
		}

		if applied := d.count(flood) * len(large); applied == 0 || applied > 128<<10 {
			t.Errorf("with the ack %v, %d bytes of the flood were applied, want one small window", ack, applied)
		}
	}
}
