package stores

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

// Grace is how much longer a status command waits for the backup store once the cluster has responded.
const Grace = time.Second

// Reading is a Report being built in the background while the command queries the cluster.
type Reading struct {
	place  string
	done   chan struct{}
	report checks.BackupsReport // valid once done is closed
}

// Read starts reading the store at place in the background. Cancelling ctx stops it, except on a hung network
// mount, where it may block until the process exits.
func Read(ctx context.Context, place string) *Reading {
	r := &Reading{place: place, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.report = Report(ctx, place)
	}()
	return r
}

// Within waits up to limit for the report and returns the given cluster's backups. On timeout, the result has
// Pending set.
func (r *Reading) Within(limit time.Duration, cluster string) doctor.Backups {
	select {
	case <-r.done:
		b := r.report.For(cluster)
		b.ReadAgo = time.Since(r.report.ReadAt)
		return b
	case <-time.After(limit):
		return doctor.Backups{Store: r.place, Pending: true}
	}
}

// Refreshed returns r or, if its report is older than age, a new Reading of its store.
func (r *Reading) Refreshed(ctx context.Context, age time.Duration) *Reading {
	select {
	case <-r.done:
		if time.Since(r.report.ReadAt) > age {
			return Read(ctx, r.place)
		}
	default:
	}
	return r
}
