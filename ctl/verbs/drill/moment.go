package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/runbooks"
)

// localArchive implements runbooks.Archive for a local cluster, with a store in a temporary directory.
type localArchive struct {
	runs.Shell
	store backup.Dir

	stopFollower, stopRestored func()
	followed                   chan struct{} // closed when the follower has ended
	followErr                  error         // may be read after that
}

// runWithArchive runs the drill restore-to-a-moment or restore-a-collection on the local cluster of s.
func (o *drillOptions) runWithArchive(ctx context.Context, s *stage) (runbooks.Report, error) {
	dir, err := os.MkdirTemp(o.f.Env("TMPDIR"), "tidal-store-")
	if err != nil {
		return runbooks.Report{}, fmt.Errorf("make a directory for the backups: %w", err)
	}
	a := &localArchive{Shell: s.Shell, store: backup.Dir{Path: dir}, stopFollower: func() {}, stopRestored: func() {}}
	defer func() {
		a.stopFollower()
		a.stopRestored()
		_ = os.RemoveAll(dir) // any leftovers are in the temporary directory
	}()
	m := &runbooks.Mistake{Client: s.client, Archive: a}
	loss := &runbooks.Loss{Client: s.client, Archive: a, Restore: a.restoreCollection}
	run := s.newRun(o.Drills[0])
	run.Args.Mistake, run.Args.Loss = m, loss
	if o.Drills[0].Runs == runbooks.RestoreToMoment().Runs {
		run.Write = m.Start
	}
	o.begin(o.Drills[0])
	return o.perform(ctx, s, run), nil
}

// Save implements runbooks.Archive.
func (a *localArchive) Save(ctx context.Context) error {
	return a.Own(ctx, []string{"backup", "save", a.store.Path})
}

// Follow implements runbooks.Archive.
func (a *localArchive) Follow(ctx context.Context) error {
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	a.followed = make(chan struct{})
	go func() { // ends with stopFollower
		defer close(a.followed)
		a.followErr = a.Own(life, []string{"backup", "follow", a.store.Path})
	}()
	a.stopFollower = func() { cancel(); <-a.followed }
	return a.await(ctx, archive.Target{Moment: time.Now()})
}

// Reached implements runbooks.Archive.
func (a *localArchive) Reached(ctx context.Context, index uint64) error {
	return a.await(ctx, archive.Target{Index: index})
}

// await waits until the store covers a target, or the follower has ended.
func (a *localArchive) await(ctx context.Context, t archive.Target) error {
	var uncovered error
	ended := false
	err := local.Poll(ctx, func() bool {
		select {
		case <-a.followed:
			ended = true
		default:
			_, uncovered = archive.Locate(ctx, a.store, t)
		}
		return ended || uncovered == nil
	})
	switch {
	case ended && a.followErr != nil:
		return a.followErr
	case ended:
		return errors.New("tidalctl backup follow has exited")
	case err != nil:
		return fmt.Errorf("%w: %w", uncovered, err)
	}
	return nil
}

// Restore implements runbooks.Archive.
func (a *localArchive) Restore(ctx context.Context, moment time.Time) (*client.Client, error) {
	a.stopFollower()
	data := &local.Backup{Store: a.store, Target: archive.Target{Moment: moment}}
	restored, err := local.StartCluster(ctx, local.Spec{Env: a.Factory.Env, Members: localNodes, Backup: data})
	if err != nil {
		return nil, &runbooks.CommandError{Exit: exitcode.DrillFailed, Why: err.Error()}
	}
	a.stopRestored = restored.Stop
	return a.Factory.On(restored.Endpoints(), a.Factory.IO).Client(0)
}

// restoreCollection implements runbooks.Loss.Restore.
func (a *localArchive) restoreCollection(ctx context.Context, name string, index uint64) error {
	place := a.store.Path + "@" + archive.Target{Index: index}.String()
	return a.Own(ctx, []string{"backup", "restore", place, "--collection", name, "--yes"})
}
