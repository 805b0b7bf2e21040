package data_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

// distant is a replica behind a link that a test controls.
type distant struct {
	data.Replica
	delay  atomic.Int64  // of the response to a read index, in nanoseconds
	ahead  atomic.Uint64 // entries that the leader has committed, and that are not applied here
	rounds atomic.Int64
}

func (r *distant) ReadIndex(ctx context.Context) (uint64, error) {
	r.rounds.Add(1)
	index := r.Status().Applied + r.ahead.Load()
	if !beat.Sleep(ctx, time.Duration(r.delay.Load())) {
		return 0, context.Cause(ctx)
	}
	return index, nil
}

// bounded reads with a bound on a distant replica, in fake time.
type bounded struct {
	*testing.T
	data    *data.Data
	replica *distant
}

func withDistantReplica(t *testing.T, test func(*bounded)) {
	synctest.Test(t, func(t *testing.T) {
		m := opstest.New(t, opstest.Genesis("a", "b", "c"), "a")
		b := &bounded{T: t, replica: &distant{Replica: m.Replica()}}
		b.data = data.New(data.Options{Member: m, Replica: func() (data.Replica, error) { return b.replica, nil }})
		test(b)
	})
}

// want makes a read, which must be served or refused as too stale. It returns how long the read took in fake time.
func (b *bounded) want(served bool, maxLag time.Duration) time.Duration {
	b.Helper()
	began := time.Now()
	_, _, err := b.data.Feed(b.Context(), data.FeedRequest{Collection: "default", Limit: 1, Read: data.Read{MaxLag: maxLag}})
	p, refused := errors.AsType[*api.Problem](err)
	if served && err != nil || !served && (!refused || p.Code != api.CodeTooStale || !p.Retryable) {
		b.Fatalf("a read with max_lag %s: %v; want it served: %t", maxLag, err, served)
	}
	return time.Since(began)
}

func (b *bounded) pass(d time.Duration) { beat.Sleep(b.Context(), d) }

func TestMaxLag_HoldsUnderACut(t *testing.T) {
	t.Parallel()
	withDistantReplica(t, func(b *bounded) {
		b.want(true, 5*time.Second)
		b.replica.delay.Store(int64(time.Hour))
		b.pass(5 * time.Second)
		b.want(true, 5*time.Second)
		b.pass(time.Millisecond)
		b.want(false, 5*time.Second)
		b.want(true, time.Minute)
		b.replica.delay.Store(0)
		b.want(true, time.Nanosecond)
	})
}

func TestMaxLag_CountsFromTheRequestOfADelayedResponse(t *testing.T) {
	t.Parallel()
	withDistantReplica(t, func(b *bounded) {
		b.replica.delay.Store(int64(2 * time.Second))
		b.want(true, time.Second)
		b.replica.delay.Store(int64(time.Hour))
		b.want(false, time.Second)
	})
}

func TestMaxLag_RefusesWhileApplyIsBehind(t *testing.T) {
	t.Parallel()
	withDistantReplica(t, func(b *bounded) {
		go b.data.KeepFresh(b.Context())
		b.want(true, 5*time.Second)
		b.replica.ahead.Store(1)
		b.pass(6 * time.Second)
		b.want(false, 5*time.Second)
	})
}

func TestMaxLag_ForgetsAClosedReplica(t *testing.T) {
	t.Parallel()
	withDistantReplica(t, func(b *bounded) {
		b.want(true, time.Hour)
		b.replica = &distant{Replica: b.replica.Replica}
		b.replica.delay.Store(int64(time.Hour))
		b.want(false, time.Hour)
	})
}

func TestMaxLag_AFreshMemberNeedsNoRoundTrip(t *testing.T) {
	t.Parallel()
	withDistantReplica(t, func(b *bounded) {
		go b.data.KeepFresh(b.Context())
		b.replica.delay.Store(int64(80 * time.Millisecond))
		b.want(true, 2*time.Second)
		for _, reads := range []struct{ every, maxLag time.Duration }{{time.Minute, 2 * time.Second}, {20 * time.Millisecond, 400 * time.Millisecond}} {
			b.want(true, reads.maxLag)
			for range 50 {
				b.pass(reads.every)
				if took := b.want(true, reads.maxLag); took > 0 {
					b.Fatalf("a read with max_lag %s waited for %s", reads.maxLag, took)
				}
			}
		}
		b.pass(11 * time.Minute)
		before := b.replica.rounds.Load()
		b.pass(time.Hour)
		if more := b.replica.rounds.Load() - before; more > 0 {
			b.Errorf("a member without bounded reads made %d round trips", more)
		}
	})
}
