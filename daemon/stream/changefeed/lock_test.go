package changefeed

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLock_AWaiterGivesUpWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Lock
		try := func(lock func(context.Context) (func(), error)) (func(), error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return lock(ctx)
		}

		first, firstErr := try(l.Shared)
		second, secondErr := try(l.Shared)
		if err := errors.Join(firstErr, secondErr); err != nil {
			t.Fatalf("two readers do not share the lock: %v", err)
		}
		if _, err := try(l.Exclusive); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a writer beside two readers gets %v", err)
		}

		first()
		second()
		if _, err := try(l.Exclusive); err != nil {
			t.Errorf("a writer gets %v after the readers have left", err)
		}
		if _, err := try(l.Shared); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a reader beside a writer gets %v", err)
		}
	})
}
