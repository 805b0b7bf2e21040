package outbox

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestSeal_RefusesWritesUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := open(t, vfs.NewMem(), nil)
		isSealed := func() bool {
			_, err := b.Take(view("a"), 0)
			return errors.Is(err, ErrSealed)
		}

		b.Seal(time.Minute)
		if !isSealed() || b.Status().Pending != 0 {
			t.Error("a sealed outbox has taken a write")
		}

		time.Sleep(time.Minute)
		if isSealed() {
			t.Error("the seal has not expired")
		}

		b.Seal(time.Minute)
		b.Seal(0)
		if isSealed() {
			t.Error("the seal has not been lifted")
		}
	})
}

func TestDelivered_CountsRejectedOperations(t *testing.T) {
	b := open(t, vfs.NewMem(), nil)
	origin := mustTake(t, b, view("a")).Origin
	mustTake(t, b, view("b"))
	mustTake(t, b, view("c"))
	spans := b.Status().Spans

	// A delivery is reported again when the log is replayed.
	delivered := entity.Delivered{Seq: 2, Hash: hashAt(b, origin, 2)}
	first := b.Delivered(origin, delivered, 2)
	repeated := b.Delivered(origin, delivered, 2)

	if s := b.Status(); first != 1 || repeated != 0 || s.Rejected != 1 || s.Pending != 1 {
		t.Errorf("it has lost %d and then %d operations, and its status is %+v", first, repeated, s)
	}
	if got := b.DeliveredOf(spans); got != 2 {
		t.Errorf("%d of the operations in %+v count as delivered, want 2", got, spans)
	}
}

func TestHandedOver_KeepsWhatTheReceiverStillHolds(t *testing.T) {
	b := open(t, vfs.NewMem(), nil)
	take := func() {
		if _, err := b.Take(view("a"), 0); err != nil {
			t.Fatal(err)
		}
	}

	take()
	sent := b.Deliverable()
	b.HandedOver(sent, sent)
	if got := b.Status().Pending; got != 1 {
		t.Errorf("%d operations are pending before the delivery, want 1", got)
	}

	take()
	b.HandedOver(sent, nil)
	if rest := b.Snapshot(); len(rest) != 1 || rest[0].First != 2 {
		t.Errorf("the outbox holds %+v, want only the operation that was not sent", rest)
	}
}
