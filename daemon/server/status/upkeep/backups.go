package upkeep

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

const (
	// askPeersEvery is how often a member fetches the records of the others, for the reports that it has missed. askPeersFirstEvery
	// applies until that has succeeded once, so that a new member has the record before the next one is replaced.
	askPeersEvery      = 5 * time.Minute
	askPeersFirstEvery = 2 * time.Second

	// servedLogStep is the minimum interval between record updates for serving the log. A follower that is
	// catching up makes many requests a second.
	servedLogStep = 10 * time.Second
)

// BackupDisk stores the record across restarts. datadir.Dir implements it.
type BackupDisk interface {
	BackupRecord() (api.BackupRecord, error)
	SaveBackupRecord(api.BackupRecord) error
}

// Backups keeps the api.BackupRecord of one member. It is safe for concurrent use, and only NewBackups and Run touch the disk.
type Backups struct {
	disk    BackupDisk
	now     func() time.Time
	log     *slog.Logger
	changed chan struct{}

	saved api.BackupRecord // the version on disk; only Run uses it

	mu     sync.Mutex
	record api.BackupRecord
}

// NewBackups reads the record from the disk.
func NewBackups(disk BackupDisk, now func() time.Time, log *slog.Logger) *Backups {
	record, err := disk.BackupRecord()
	if err != nil {
		log.Warn("the record of backups is unreadable; fetching it from the other members", "err", err)
	}
	return &Backups{disk: disk, now: now, log: log, changed: make(chan struct{}, 1), saved: record, record: record}
}

// Record returns the current record.
func (b *Backups) Record() api.BackupRecord {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.record
}

// Report adds a report to the record.
func (b *Backups) Report(report api.BackupReport) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.record = b.record.With(report, b.now().UTC())
	beat.Wake(b.changed)
}

// Restored adds a record that says when and from what the cluster was restored.
func (b *Backups) Restored(origin api.BackupRecord) {
	b.merge([]api.BackupRecord{origin})
	beat.Wake(b.changed)
}

// ServedLog records that a client that sends no reports has fetched the log up to the time until.
func (b *Backups) ServedLog(until time.Time) {
	if until.Sub(b.Record().LogUntil).Abs() >= servedLogStep {
		b.Report(api.BackupReport{LogUntil: until})
	}
}

func (b *Backups) merge(others []api.BackupRecord) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, other := range others {
		b.record = b.record.Merge(other, b.now())
	}
}

// Run saves each change of the record, and merges the records of the other members into it, until ctx ends. askPeers returns those
// records, and false if the member is in no cluster yet or reaches none of its peers.
func (b *Backups) Run(ctx context.Context, askPeers func(context.Context) ([]api.BackupRecord, bool)) {
	pause := askPeersFirstEvery
	timer := time.NewTimer(pause)
	defer timer.Stop()

	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-b.changed:
		case <-timer.C:
			others, asked := askPeers(ctx)
			b.merge(others)
			if asked {
				pause = askPeersEvery
			}
			timer.Reset(pause)
		}
		b.save()
	}
	b.save() // A report may have arrived during the last write.
}

// save writes the record if it has changed. After a failure, the next round of Run tries again.
func (b *Backups) save() {
	record := b.Record()
	if record == b.saved {
		return
	}
	if err := b.disk.SaveBackupRecord(record); err != nil {
		b.log.Warn("the record of backups was not saved", "err", err)
		return
	}
	b.saved = record
}

// Export registers the metrics of the record. stores returns the stores that are backed up by policy.
func (b *Backups) Export(to prometheus.Registerer, stores func() []api.BackupStore) {
	set := metric.Set{Registerer: to}
	timestamp := func(name, help string, of func(api.BackupRecord) time.Time) {
		set.GaugeFunc(name, help, func() float64 { return float64(max(of(b.Record()).Unix(), 0)) })
	}

	timestamp("tidal_member_backup_saved_timestamp_seconds", "Unix time at which the cluster's last full backup completed, or 0 if none is known.",
		func(r api.BackupRecord) time.Time { return r.SavedAt })
	timestamp("tidal_member_backup_due_timestamp_seconds", "Unix time at which the next scheduled full backup becomes overdue, or 0 if none is expected.",
		func(r api.BackupRecord) time.Time { return firstDue(r.FullDue(), stores(), api.BackupStore.FullDue) })
	timestamp("tidal_member_backup_log_due_timestamp_seconds", "Unix time at which the archived log in the backup store becomes too stale, or 0 if no backup follower is expected.",
		func(r api.BackupRecord) time.Time { return firstDue(r.LogDue(), stores(), api.BackupStore.LogDue) })

	count := func(name, help string, counts func(api.BackupStore) bool) {
		set.GaugeFunc(name, help, func() (n float64) {
			for _, s := range stores() {
				if counts(s) {
					n++
				}
			}
			return n
		})
	}

	count("tidal_member_backup_failing_stores", "Backup stores that no agent is serving, or whose agent reports an error. Paused stores do not count.",
		func(s api.BackupStore) bool { return !s.Paused && (s.IsSilent(b.now()) || s.Progress.Failure != "") })
	count("tidal_member_backup_paused_stores", "Backup stores whose policy this cluster has inherited from a restored backup, and has not resumed.",
		func(s api.BackupStore) bool { return s.Paused })
}

// firstDue returns the earliest among first and the stores' due times. The zero time means that nothing is due.
func firstDue(first time.Time, stores []api.BackupStore, dueOf func(api.BackupStore) time.Time) time.Time {
	for _, s := range stores {
		if due := dueOf(s); !due.IsZero() && (first.IsZero() || due.Before(first)) {
			first = due
		}
	}
	return first
}
