package daemon

import (
	"context"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
)

// advanceIdleFeeds starts a task that, while this member is the leader, advances the checkpoints of change
// feeds that have no new changes. Otherwise an idle feed would expire, or would retain the log and delay the
// erasure of deleted users.
func (d *Daemon) advanceIdleFeeds() {
	d.runUntilStopped("idle change feeds", func(ctx context.Context) {
		for range d.beat.Ticks(ctx, time.Second) {
			if err := d.advanceCheckpoints(ctx); err != nil {
				d.log.Debug("checkpoints of idle change feeds not advanced", slog.Any("err", err))
			}
		}
	})
}

func (d *Daemon) advanceCheckpoints(ctx context.Context) error {
	r, err := d.member.Replica()
	if err != nil || r.Status().State != raft.StateLeader {
		return nil
	}

	var before time.Time
	retention := lifecycle.Retention{EraseWithin: d.opts.Config.Replication.EraseWithin}
	if step := retention.ErasureStep(); step > 0 {
		before = time.Now().Add(-step)
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // Consumers cannot save checkpoints while the lock is held.
	defer cancel()
	release, err := d.feeds.Writing.Exclusive(ctx)
	if err != nil {
		return err
	}
	defer release()

	write, err := d.feeds.AdvanceIdle(before)
	if write != nil {
		_, err = r.Write(ctx, write)
	}
	return err
}
