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
func (r *followerReports) latest(following bool) (api.BackupReport, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return api.BackupReport{LogUntil: r.until, Following: &following}, r.reported
}

// run sends reports until ctx ends. It sends none while the store accepts nothing, which is how the members learn of that.
func (r *followerReports) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.reached:
		}

		report, _ := r.latest(true)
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
