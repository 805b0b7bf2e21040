package backup

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// reportWithin is the timeout for sending one report to the members.
	reportWithin = 10 * time.Second
	// reportEvery is how often a follower reports. It can miss two reports in a row without exceeding
	// api.BackupLogLimit.
	reportEvery = 12 * time.Second
)

// report sends r to the members, even if the command was just interrupted. The backup is valid either way, so
// a failure is only a warning.
func (o *backupOptions) report(ctx context.Context, c *client.Client, r api.BackupReport) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportWithin)
	defer cancel()

	if err := c.ReportBackup(ctx, r); err != nil {
		o.note("warning: no member has recorded this, so doctor may report that backups have stopped: " + err.Error())
	}
}

// reportStore sends the members the name of the store that has just received a backup, so that a recovery can find it.
// It is a report of its own, whose failure is ignored, because a member that still runs 0.8.0 rejects the field.
func (o *backupOptions) reportStore(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportWithin)
	defer cancel()

	_ = c.ReportBackup(ctx, api.BackupReport{SavedIn: stores.Name(o.Store)})
}

// savedIn returns the report for a complete backup saved to d.
func savedIn(d stores.Destination) api.BackupReport {
	mount := d.Mount()
	return api.BackupReport{Saved: true, Directory: mount.Directory, MountPoint: mount.MountPoint}
}

// stoppedOnPurpose reports whether the follower was stopped by Ctrl-C or --timeout. SIGTERM does not count,
// because a service also receives it when its host is decommissioned or its package is removed.
func stoppedOnPurpose(cause error) bool {
	if interrupted, ok := errors.AsType[*ctl.InterruptedError](cause); ok {
		return interrupted.Signal == os.Interrupt
	}
	return errors.Is(cause, context.DeadlineExceeded)
}

// earlierFollower records whether the members already expected a backup follower before this one first
// reported.
type earlierFollower struct{ known, expected bool }

// look fills in e from the cluster status, unless it has already done so.
func (e *earlierFollower) look(ctx context.Context, c *client.Client) error {
	if e.known {
		return nil
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return err
	}

	record, _ := s.BackupRecord()
	*e = earlierFollower{known: true, expected: !record.LogDue().IsZero()}
	return nil
}

// afterDeparture returns the api.BackupReport.Following value for a follower that is stopped deliberately. It
// clears the members' expectation only if this follower created it, so that a manual run cannot silence the
// alert for a stopped service.
func (e earlierFollower) afterDeparture() *bool {
	if e.expected {
		return nil
	}
	return new(false)
}

// followerReports sends a follower's progress to the members in the background, so that a slow member cannot
// delay log archiving.
type followerReports struct {
	send    func(context.Context, api.BackupReport) error
	reached chan struct{}

	mu       sync.Mutex
	until    time.Time
	sent     time.Time // when a member last accepted a report
	reported bool      // reach has been called
}

func newFollowerReports(send func(context.Context, api.BackupReport) error) *followerReports {
	return &followerReports{send: send, reached: make(chan struct{}, 1)}
}

// reach records the latest restorable time, which is zero if there is none, and triggers a report if one is
// due.
func (r *followerReports) reach(until time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()

	becameRestorable := r.until.IsZero() && !until.IsZero()
	if becameRestorable || time.Since(r.sent) >= reportEvery {
		beat.Wake(r.reached)
	}
	r.until = until
	r.reported = true
}

// latest returns a report of the current state, and whether the store has accepted anything yet.
func (r *followerReports) latest() (api.BackupReport, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return api.BackupReport{LogUntil: r.until, Following: new(true)}, r.reported
}

// run sends reports until ctx is cancelled. It sends none while writes to the store are failing, which is how
// the members detect the failure.
func (r *followerReports) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.reached:
		}

		report, _ := r.latest()
		attempt, cancel := context.WithTimeout(ctx, reportWithin)
		err := r.send(attempt, report)
		cancel()

		// After a failure, the next segment triggers a retry.
		if err == nil {
			r.mu.Lock()
			r.sent = time.Now()
			r.mu.Unlock()
		}
	}
}
