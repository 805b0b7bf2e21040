package backupagent

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// followedStore lists the segment that a follower has written last. The follower writes every four seconds until it stops.
type followedStore struct {
	backup.Store
	history string
	stops   time.Time
	skew    time.Duration // how far its cluster's clock is ahead
}

func (s followedStore) List(context.Context, string) ([]backup.Entry, error) {
	written := time.Now().Truncate(4 * time.Second)
	if written.After(s.stops) {
		written = s.stops
	}

	segment := archive.Segment{History: s.history, Until: written.Add(s.skew), Sum: strings.Repeat("0", 64)}
	return []backup.Entry{{Name: segment.Name()}}, nil
}

func TestConfirmStopped(t *testing.T) {
	t.Parallel()
	const owner = "aaaaaaaa"

	for name, c := range map[string]struct {
		history       string
		stopsIn, skew time.Duration
		isRunning     bool
		takes         time.Duration
	}{
		"a running owner":                   {owner, time.Hour, 0, true, 4 * time.Second},
		"a running owner after recovery":    {owner + "01", time.Hour, 0, true, 4 * time.Second},
		"a running owner with a slow clock": {owner, time.Hour, -time.Hour, true, 4 * time.Second},
		"a running owner with a fast clock": {owner, time.Hour, time.Hour, true, 4 * time.Second},
		"an owner that has stopped":         {owner, -time.Second, 0, false, QuietFor},
		"a dead owner with a fast clock":    {owner, -time.Minute, time.Hour, false, QuietFor},
		"another cluster's log":             {"bbbbbbbb", time.Hour, 0, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := new(OwnerWatch).ConfirmStopped(t.Context(), followedStore{history: c.history, stops: began.Add(c.stopsIn), skew: c.skew}, owner)

			_, isRefused := errors.AsType[*OtherClusterError](err)
			if isRefused != c.isRunning || time.Since(began) != c.takes {
				t.Errorf("%s: got %v after %s", name, err, time.Since(began))
			}
		})
	}
}

func TestConfirmStopped_WatchesAgainOnlyAfterAWrite(t *testing.T) {
	t.Parallel()
	const owner = "aaaaaaaa"

	synctest.Test(t, func(t *testing.T) {
		var w OwnerWatch
		began := time.Now()
		store := followedStore{history: owner, stops: began}
		for range 2 {
			if err := w.ConfirmStopped(t.Context(), store, owner); err != nil || time.Since(began) != QuietFor {
				t.Fatalf("got %v after %s", err, time.Since(began))
			}
		}

		store.stops = began.Add(time.Hour)
		if err := w.ConfirmStopped(t.Context(), store, owner); err == nil {
			t.Error("an owner that has been restarted still counts as stopped")
		}
	})
}

func TestConfirmReplaced(t *testing.T) {
	t.Parallel()
	const owner = "aaaaaaaa"

	for name, c := range map[string]struct {
		stopsIn   time.Duration
		isRunning bool
		takes     time.Duration
	}{
		"a running owner":                {time.Hour, true, 4 * time.Second},
		"an owner that has just stopped": {-time.Second, false, QuietFor - time.Second},
		"an owner that is long dead":     {-time.Hour, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := ConfirmReplaced(t.Context(), followedStore{history: owner, stops: began.Add(c.stopsIn)}, owner)

			_, isRefused := errors.AsType[*OtherClusterError](err)
			if isRefused != c.isRunning || time.Since(began) != c.takes {
				t.Errorf("%s: got %v after %s", name, err, time.Since(began))
			}
		})
	}
}

func TestIsFollowed(t *testing.T) {
	t.Parallel()
	cluster := strings.Repeat("a", 32)
	for name, c := range map[string]struct {
		stopsIn time.Duration
		want    bool
		within  time.Duration
	}{
		"a running cluster":       {time.Hour, true, QuietFor},
		"a segment in flight":     {time.Second, false, 2 * QuietFor},
		"an outage a moment ago":  {-time.Second, false, QuietFor},
		"an outage some time ago": {-QuietFor, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			got := IsFollowed(t.Context(), followedStore{history: cluster, stops: start.Add(c.stopsIn)}, cluster)
			if took := time.Since(start); got != c.want || took > c.within {
				t.Errorf("%s: got %t after %s, want %t within %s", name, got, took, c.want, c.within)
			}
		})
	}
}
