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
	"github.com/tidaldb/tidal/daemon/beat"
)

const (
	// reportWithin bounds one report to the members.
	reportWithin = 10 * time.Second
	// reportEvery is how often a follower reports. Two reports in a row may be lost within api.BackupLogLimit.
	reportEvery = 12 * time.Second
)

// checkDestination checks the store of a command that saves the data of the cluster. The members have recorded on which file system the
// last backup was saved.
func (o *backupOptions) checkDestination(ctx context.Context, c *client.Client) (stores.Destination, error) {
	return stores.CheckDestination(o.f, o.Store, func() api.BackupDirectory {
		s, _, _ := c.Status(ctx) // The requests for the data report a cluster that does not respond.
		record, _ := s.BackupRecord()
		return record.Store
	})
}

// report sends a report to the members, even if the command has just been interrupted. A failure does not undo the backup, so it is a warning.
func (o *backupOptions) report(ctx context.Context, c *client.Client, r api.BackupReport) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportWithin)
	defer cancel()

	if err := c.ReportBackup(ctx, r); err != nil && !errors.Is(err, client.ErrNoBackupRecord) {
		o.note("warning: no member has recorded this, so doctor may report that backups have stopped: " + err.Error())
	}
}

// savedIn returns the report of a whole backup.
func savedIn(d stores.Destination) api.BackupReport {
	mount := d.Mount()
	return api.BackupReport{Saved: true, Directory: mount.Directory, MountPoint: mount.MountPoint}
}

// stoppedOnPurpose reports whether a follower has ended by Ctrl-C or by its --timeout. SIGTERM does not count: a service gets it too
// when its host is shut down for good, or its package is removed.
func stoppedOnPurpose(cause error) bool {
	if interrupted, ok := errors.AsType[*ctl.InterruptedError](cause); ok {
		return interrupted.Signal == os.Interrupt
	}
	return errors.Is(cause, context.DeadlineExceeded)
}

// earlierFollower is what the members have expected before the first report of this follower.
type earlierFollower struct{ known, expected bool }

// look asks the members, unless it has succeeded before.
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

// afterDeparture returns api.BackupReport.Following for a follower that is ended on purpose. That withdraws only its own announcement,
// and not that of a service which has stopped.
func (e earlierFollower) afterDeparture() *bool {
	if e.expected {
		return nil
	}
	return new(false)
}

// followerReports sends the progress of a follower to the members, beside the copying, which a slow member must not delay.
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

// reach takes the latest moment that the store can restore, or the zero time if there is none.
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

// latest returns the report of the present state. The result is false if the store has accepted nothing yet.
func (r *followerReports) latest() (api.BackupReport, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return api.BackupReport{LogUntil: r.until, Following: new(true)}, r.reported
}

// run sends reports until ctx ends. It sends none while the store accepts nothing, which is how the members learn of that.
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

		// After a failure, the next segment leads to another attempt.
		if err == nil || errors.Is(err, client.ErrNoBackupRecord) {
			r.mu.Lock()
			r.sent = time.Now()
			r.mu.Unlock()
		}
	}
}
