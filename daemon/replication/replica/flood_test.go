package replica_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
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

// A few bytes can delete many large items. Such a write is not put behind other work, and no other write is put behind it.
func TestReplica_ProposesAHeavyWriteAlone(t *testing.T) {
	light, heavy := signal("light"), signal("heavy")
	for name, writes := range map[string][2][]byte{"the heavy write first": {heavy, light}, "the heavy write last": {light, heavy}} {
		t.Run(name, func(t *testing.T) {
			d := newDisk(1)
			r := single(t, d, func(o *replica.Options) {
				o.Replaced = func(write []byte) int {
					if bytes.Equal(write, heavy) {
						return 64 << 20
					}
					return 0
				}
			})
			d.applies.shut()
			defer d.applies.open()

			if _, err := r.Begin(writes[0], consensus.AckQuorum); err != nil {
				t.Fatal(err)
			}
			eventually(t, "a commit", func() bool { return r.Status().Commit > r.Status().Applied })
			wait, err := r.Begin(writes[1], consensus.AckQuorum)
			if err != nil {
				t.Fatal(err)
			}

			// Each of these entries takes a turn of the loop, in which it also looks at the queue.
			for range 2 {
				last := r.Status().Last
				if _, err := r.BeginPropose(nil, nil); err != nil {
					t.Fatal(err)
				}
				eventually(t, "a further commit", func() bool { return r.Status().Commit > last })
			}

			left, leave := context.WithCancel(t.Context())
			leave()
			_, err = wait(left)
			if _, withdrawn := errors.AsType[*replica.NotProposedError](err); !withdrawn {
				t.Errorf("the second write ends with %v, want that it was not proposed", err)
			}
		})
	}
}
