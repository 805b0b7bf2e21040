package stores

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

// Grace is how long a command that shows the status waits for the store after the status has arrived.
const Grace = time.Second

// Reading is a Report that is made while a command asks the cluster.
type Reading struct {
	place  string
	done   chan struct{}
	report checks.BackupsReport // valid once done is closed
}

// Read begins to read a store. The read ends with ctx or, if the server of a mounted directory is gone, with the process.
func Read(ctx context.Context, place string) *Reading {
	r := &Reading{place: place, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.report = Report(ctx, place)
	}()
	return r
}

// Within returns the backups of a cluster. They are Pending if the store is not read within limit.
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
