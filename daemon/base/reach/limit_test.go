package reach

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWithLimit(t *testing.T) {
	for name, tc := range map[string]struct {
		needed func(elapsed time.Duration) time.Duration
		want   time.Duration
	}{
		"less is needed": {func(time.Duration) time.Duration { return time.Millisecond }, time.Second},
		"more is needed": {func(time.Duration) time.Duration { return 1850 * time.Millisecond }, 1850 * time.Millisecond},
		"the need ends":  {func(elapsed time.Duration) time.Duration { return time.Minute * (1 - elapsed/(2*time.Second)) }, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := WithLimit(t.Context(), time.Second, func() time.Duration { return tc.needed(time.Since(began)) })
			defer cancel()

			<-ctx.Done()
			if took := time.Since(began); took != tc.want || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
				t.Errorf("%s: %v after %s, want a timeout after %s", name, ctx.Err(), took, tc.want)
			}
		})
	}
}
