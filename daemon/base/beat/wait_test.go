package beat

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTicks_FollowTheBeatUntilTheContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := New(), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 35*time.Second)
		defer cancel()
		if !Sleep(ctx, 13*time.Second) {
			t.Fatal("Sleep() = false before the context has ended")
		}
		var got []time.Duration
		for now := range b.Ticks(ctx, 10*time.Second) {
			got = append(got, now.Sub(began))
		}
		if want := []time.Duration{20 * time.Second, 30 * time.Second}; !slices.Equal(got, want) {
			t.Errorf("ticks after %v, want %v", got, want)
		}
		if Sleep(ctx, time.Second) {
			t.Error("Sleep() = true after the context has ended")
		}
	})
}

func TestWake_LeavesOneSignal(t *testing.T) {
	c := make(chan struct{}, 1)
	Wake(c)
	Wake(c)
	if len(c) != 1 {
		t.Errorf("%d signals are pending, want 1", len(c))
	}
}
