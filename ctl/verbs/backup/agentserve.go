package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// stalledAfter is how long the log may fail to reach the store before the agent lets another one try.
	stalledAfter = 40 * time.Second
	// A failed scheduled backup is retried after firstRetry, and twice as long after each further failure, up to lastRetry.
	firstRetry = 10 * time.Second
	lastRetry  = 30 * time.Minute
)

// service is an agent's work on one store while it holds the lease.
type service struct {
	examined
	agent   *agentOptions
	policy  api.BackupPolicy
	o       *backupOptions
	source  *followedCluster
	changed chan struct{} // wakes the reports
	saved   chan struct{} // wakes the schedule

	saving chan struct{} // held during a full backup

	mu         sync.Mutex
	progress   api.AgentProgress
	awaitsSave bool
	takesOver  string    // the other cluster that owns the store until the first backup
	logUntil   time.Time // see api.BackupReport
	lastStored time.Time // when the store has last accepted a segment
	lastLine   string    // the follower's last message

	storedPolicies backup.Policies // the policies that were last copied to the store
}

// serve implements backupagent.Options.Serve.
func (o *agentOptions) serve(ctx context.Context, store api.BackupStore) error {
	e, err := o.examine(ctx, store)
	if err != nil {
		return err
	}
	if err := markDirectory(ctx, store.Policy); err != nil {
		return err
	}
	c, err := o.connect(ctx)
	if err != nil {
		return err
	}

	s := &service{
		examined: e, agent: o, policy: store.Policy, awaitsSave: store.AwaitsSave(), lastStored: time.Now(),
		o:       &backupOptions{f: o.f, Store: store.Policy.Store, recorded: store.Policy, notes: &o.backupOptions},
		changed: make(chan struct{}, 1), saved: make(chan struct{}, 1), saving: make(chan struct{}, 1),
	}
	s.source = &followedCluster{o: s.o, log: c.LogReader(), store: e.store, note: s.log}
	s.progress = api.AgentProgress{Agent: o.name, SavedVersion: store.Progress.SavedVersion}
	if i := slices.IndexFunc(e.catalog.Backups, func(b backup.Backup) bool { return b.ClusterID == e.cluster }); i >= 0 {
		s.progress.SavedAt = e.catalog.Backups[i].TakenAt
		if reported := store.Progress.SavedAt; reported.After(s.progress.SavedAt) {
			s.progress.SavedAt = reported
		}
	}
	if owner, _ := e.catalog.Owner(); owner.ClusterID != e.cluster {
		s.takesOver = owner.ClusterID
	}

	// This precedes the first backup, so that "backup enable" reports the right retention. Pruning checks again.
	if err := s.checkRetention(ctx); err != nil {
		s.log(err.Error())
	}

	work, working := errgroup.WithContext(ctx)
	work.Go(func() error { return s.keepSchedule(working) })
	work.Go(func() error { return s.keepReporting(working) })
	work.Go(func() error { return s.keepPolicies(working) })
	if s.policy.Follow {
		work.Go(func() error { return s.follow(working) })
	}
	return work.Wait()
}

// accept implements follow.Options.Accept.
func (s *service) accept(cluster string, backups []backup.Backup) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case cluster != s.cluster:
		return fmt.Errorf("cluster %.8s has been replaced by cluster %.8s", s.cluster, cluster)
	case len(backups) > 0 && backups[0].ClusterID != cluster && backups[0].ClusterID != s.takesOver:
		return &backupagent.OtherClusterError{Owner: backups[0].ClusterID}
	}
	return nil
}

// checkOwner returns an error if another cluster has taken the store over. Without a follower, which checks that itself,
// the agent would not notice before the next scheduled backup.
func (s *service) checkOwner(ctx context.Context) error {
	if s.policy.Follow {
		return nil
	}

	catalog, err := backup.Scan(ctx, s.store)
	if err != nil {
		return nil // The next backup reports an unreadable store.
	}
	return s.accept(s.cluster, catalog.All())
}

func (s *service) follow(ctx context.Context) error {
	// Without a schedule, the follower's own full backups bound the length of a restore.
	var fullEvery time.Duration
	if s.policy.EveryMS == 0 {
		fullEvery = defaultFullEvery
	}

	return follow.Run(ctx, follow.Options{
		Cluster: savingCluster{s.source, s}, Store: s.store, FullEvery: fullEvery,
		Accept: s.accept, Watch: stores.NewWatch(s.policy.Store, s.store, s.reach), Log: s.log,
	})
}

// savingCluster routes the follower's full backups through the service.
type savingCluster struct {
	*followedCluster
	service *service
}

func (c savingCluster) Save(ctx context.Context) (backup.Backup, error) { return c.service.save(ctx) }

func (s *service) log(line string) {
	s.mu.Lock()
	s.lastLine = line
	s.mu.Unlock()
	s.agent.log(s.policy.Store + ": " + line)
}

func (s *service) reach(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.logUntil.IsZero() && !until.IsZero() {
		beat.Wake(s.changed)
	}
	if s.policy.Version == 0 { // The cluster keeps no policies yet, so it cannot tell the agent its recovery point.
		s.agent.point.set(until)
	}
	s.logUntil = until
	s.lastStored = time.Now()
}

// save saves a full backup, and records the outcome.
func (s *service) save(ctx context.Context) (backup.Backup, error) {
	select {
	case s.saving <- struct{}{}:
		defer func() { <-s.saving }()
	case <-ctx.Done():
		return backup.Backup{}, context.Cause(ctx)
	}

	if err := s.checkMount(); err != nil {
		s.noteOutcome(err)
		return backup.Backup{}, err
	}
	c, err := s.agent.connect(ctx)
	if err != nil {
		return backup.Backup{}, err
	}
	saved, err := s.source.saveWith(ctx, c, s.accept)
	if err == nil { // If the directory was emptied, this backup has refilled it, and the other agents need its marker again.
		err = markDirectory(ctx, s.policy)
	}
	s.noteOutcome(err)
	if err != nil {
		return saved, err
	}
	s.savePolicies(ctx, backup.Policies{}) // "backup enable" returns once this backup is reported.

	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress.SavedAt = time.Now().UTC() // In a write-once store, an unchanged backup keeps its first time.
	s.progress.SavedVersion = s.policy.Version
	s.awaitsSave = false
	s.takesOver = ""
	beat.Wake(s.changed)
	beat.Wake(s.saved)
	return saved, nil
}

// checkMount returns an error if the store's file system has been unmounted. A backup would then turn the directory
// beneath it into the store.
func (s *service) checkMount() error {
	current, err := stores.Locate(s.policy.Store)
	if err != nil {
		return err
	}
	_, err = current.Check(s.destination.Mount())
	return err
}

func (s *service) noteOutcome(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.progress.Failure = ""
	if err != nil && !errors.Is(err, context.Canceled) {
		s.progress.Failure = backupagent.Shorten(err)
		beat.Wake(s.changed)
	}
}

// nextSave returns when a full backup is due, and whether that is a scheduled one. The time is zero if none is.
func (s *service) nextSave(now time.Time) (_ time.Time, isScheduled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isFirst := s.progress.SavedAt.IsZero() || s.takesOver != ""
	switch {
	case isFirst && s.policy.Follow: // The follower saves its own base.
		return time.Time{}, false
	case isFirst, s.awaitsSave:
		return now, false
	case s.progress.SavedAt.After(now.Add(time.Hour)): // A host whose clock was ahead must not suspend the schedule.
		return now, false
	}
	return backupagent.NextSave(s.policy, s.progress.SavedAt)
}

// keepSchedule saves the full backups that are due, and prunes after each scheduled one.
func (s *service) keepSchedule(ctx context.Context) error {
	began := time.Now()
	retry := firstRetry
	for ctx.Err() == nil {
		now := time.Now()
		due, isScheduled := s.nextSave(now)
		if due.IsZero() || due.After(now) {
			wait := time.Minute // The wall clock can jump, and the host can be suspended.
			if !due.IsZero() {
				wait = min(wait, due.Sub(now))
			}
			select {
			case <-ctx.Done():
			case <-s.saved:
				// Without a schedule, the follower's daily backups take its place.
				if s.policy.EveryMS == 0 && time.Since(began) > time.Hour {
					s.prune(ctx)
				}
			case <-time.After(wait):
				if err := s.checkOwner(ctx); err != nil {
					return err
				}
			}
			continue
		}

		saved, err := s.save(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil && (!isScheduled || !s.policy.Follow): // Another agent may do better, and an operator may be waiting.
			return err
		case err != nil:
			s.log(fmt.Sprintf("the full backup failed; trying again in %s: %v", retry, err))
			beat.Sleep(ctx, retry)
			retry = min(2*retry, lastRetry)
		default:
			retry = firstRetry
			s.log(fmt.Sprintf("saved backup %s at index %d", saved.Short(), saved.Index))
			if isScheduled {
				s.prune(ctx)
			}
		}
	}
	return nil
}

// prune applies the retention. A failure only wastes space, so it is reported and left for the next scheduled backup.
func (s *service) prune(ctx context.Context) {
	retention := archive.Policy{Keep: s.policy.Keep, Within: time.Duration(s.policy.KeepWithinMS) * time.Millisecond}
	if retention == (archive.Policy{}) {
		return
	}

	fail := func(err error) {
		err = fmt.Errorf("prune: %w", err)
		s.noteOutcome(err)
		s.log(err.Error())
	}
	if err := s.checkRetention(ctx); err != nil {
		fail(err)
		return
	}
	pruned, err := archive.Prune(ctx, s.store, retention, time.Now(), false, nil)
	if err != nil {
		fail(err)
		return
	}
	s.log(fmt.Sprintf("pruned %s and %s", words.Plural(len(pruned.Backups), "backup"), words.Bytes(pruned.Bytes)))
}

// keepReporting sends the service's progress to the members. It returns an error if the log has stopped reaching the
// store, or the first backup has failed.
func (s *service) keepReporting(ctx context.Context) error {
	var reported api.AgentProgress
	for ctx.Err() == nil {
		report, stalled := s.report(reported)
		if err := s.send(ctx, report); err == nil {
			reported = report.AgentProgress
		}
		if stalled != nil {
			return stalled
		}

		select {
		case <-ctx.Done():
		case <-s.changed:
		case <-time.After(reportEvery):
		}
	}
	return nil
}

// report returns the next report, given the progress in the last one that arrived, and an error if the agent should
// give up the lease.
func (s *service) report(reported api.AgentProgress) (_ api.BackupReport, stalled error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	report := api.BackupReport{Store: s.policy.Store, LogUntil: s.logUntil, AgentProgress: s.progress}
	switch {
	case s.policy.Follow && time.Since(s.lastStored) > stalledAfter:
		stalled = fmt.Errorf("the log has not reached the store for %s; the last message was: %s", stalledAfter, s.lastLine)
		report.Failure = backupagent.Shorten(stalled)
	case s.progress.Failure != "" && s.progress.SavedAt.IsZero():
		stalled = errors.New(s.progress.Failure)
	}

	isFirst := reported.Agent == ""
	if !isFirst && s.progress.SavedAt.After(reported.SavedAt) {
		mount := s.destination.Mount()
		report.Saved = true
		report.Directory = mount.Directory
		report.MountPoint = mount.MountPoint
	}

	// Earlier releases ran jobs for this store, whose reports the members must stop expecting.
	if isFirst && s.policy.SetBy == api.SetByAgent {
		report.EveryMS = new(int64(0))
		report.Following = new(false)
	}
	return report, stalled
}

func (s *service) send(ctx context.Context, report api.BackupReport) error {
	ctx, cancel := context.WithTimeout(ctx, reportWithin)
	defer cancel()

	c, err := s.agent.connect(ctx)
	if err != nil {
		return err
	}

	// Members that still run 0.8.0 know nothing of agents, so they get the reports of the jobs that this one replaces.
	if s.policy.Version == 0 {
		report.AgentProgress = api.AgentProgress{}
		report.EveryMS = new(s.policy.EveryMS)
		report.Following = new(s.policy.Follow)
		report.Retired = !s.policy.Follow
	}
	return c.ReportBackup(ctx, report)
}
