package backup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// defaultFullEvery never duplicates a nightly backup, but still meets doctor's age limit if there is no nightly job.
const defaultFullEvery = 25 * time.Hour

type backupFollowOptions struct {
	backupOptions
	FullEvery   time.Duration
	MetricsAddr string
}

func newBackupFollowCmd(f *kit.Factory) *cobra.Command {
	o := &backupFollowOptions{backupOptions: backupOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "follow STORE",
		Short: "Archive the log continuously for point-in-time recovery",
		Long: `Continuously archive the cluster's log to a directory or bucket, staying at most 10 seconds
behind. This enables point-in-time recovery: "tidald serve --restore STORE@TIME" can restore
to any time in the ranges that "backup list" shows.

The command runs until you stop it, and copies the rest of the log before it exits. It survives
member and store outages, and resumes where it left off after a restart. It saves a full
backup when the store has none to serve as a base for the log, and when the newest is older
than --full-every. It never prunes. If the store is emptied or replaced, it either saves a new
full backup or exits with an error. The exit code is 0 only if the store can be restored up to
the end of its log.

Once it has run, doctor and the TidalBackupsStopped alert expect it to keep running, unless
you stop it with Ctrl-C or --timeout, or run "backup disable".

Each store belongs to one cluster, and a restored cluster counts as a new one. Stop the old
cluster's backups, and pass --override=other_cluster to keep using its store.`,
		Example:           "  tidalctl backup follow /backups/orders",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Store = args[0]
			if err := o.check(); err != nil {
				return err
			}
			if err := o.follow(cmd.Context()); err != nil {
				return ctl.Failed("the log is not being copied", err)
			}
			return nil
		},
	}
	cmd.Flags().DurationVar(&o.FullEvery, "full-every", defaultFullEvery, "save a full backup when the newest one reaches this `age`; 0 disables this")
	cmd.Flags().StringVar(&o.MetricsAddr, "metrics-addr", "", "serve the recovery point to Prometheus at this `address`, such as :9510")
	kit.OverrideFlag(cmd, &o.Override, otherCluster)
	return f.WithPreview(o.addEncryption(cmd), o.preview)
}

func (o *backupFollowOptions) check() error {
	if o.FullEvery != 0 && o.FullEvery < time.Second {
		return kit.BadArgument("--full-every is "+o.FullEvery.String()+"; expected at least 1s, or 0 for never", "tidalctl backup follow --help")
	}
	return checkMetricsAddr(o.MetricsAddr, "follow")
}

func checkMetricsAddr(addr, command string) error {
	if _, _, err := net.SplitHostPort(addr); addr != "" && err != nil {
		return kit.BadArgument(fmt.Sprintf("--metrics-addr is %q; expected HOST:PORT or :PORT", addr), "tidalctl backup "+command+" --help")
	}
	return nil
}

func (o *backupFollowOptions) preview(ctx context.Context, args []string) ([]api.Check, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	checks, err := o.previewWrite(ctx, args, stores.WriteLog)
	if err != nil || !kit.AllPass(checks) {
		return checks, err
	}
	c, err := o.f.Connect()
	if err != nil {
		return nil, err
	}
	end, err := c.LogReader().End(ctx)
	if err != nil {
		return nil, err
	}
	return append(checks[:len(checks)-1], kit.Passed("log", "%s can serve the log, which ends at index %d", end.Member, end.Index),
		kit.Effect("the log would be copied to %s until the command is stopped, with a full backup when one is needed", o.Store)), nil
}

func (o *backupFollowOptions) follow(ctx context.Context) error {
	ctx, cancel := o.f.Within(client.WithBackupReports(ctx), 0)
	defer cancel()
	c, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return err
	}
	store, destination, err := o.openForSaving(ctx, c)
	if err != nil {
		return err
	}
	if err := o.checkRecipients(ctx, store); err != nil {
		return o.explainRecipients(err)
	}
	var point recoveryPoint
	if o.MetricsAddr != "" {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", o.MetricsAddr)
		if err != nil {
			return fmt.Errorf("--metrics-addr: %w", err)
		}
		defer point.serve(l)()
	}

	log := c.LogReader()
	reports, stopReports := o.startReports(ctx, log.Client)
	defer stopReports()
	reached := func(until time.Time) {
		point.set(until)
		reports.reach(until)
	}

	note := func(line string) { o.note(time.Now().UTC().Format(time.RFC3339) + " " + line) }

	cluster := &followedCluster{o: &o.backupOptions, log: log, store: store, saved: savedIn(destination), note: note}
	err = follow.Run(ctx, follow.Options{
		Cluster: cluster, Store: store, FullEvery: o.FullEvery,
		Accept: o.acceptor(ctx, store), Watch: stores.NewWatch(o.Store, store, reached),
		Log: note,
	})
	if err != nil { // The follower may already have copied a lot.
		return &ctl.ActionError{What: "the log is not being copied", Err: err, State: "nothing changed in the cluster; the store keeps what was copied"}
	}
	return err
}

// startReports reports the follower's progress to the members until stop is called, which sends a last report.
func (o *backupFollowOptions) startReports(ctx context.Context, members func() *client.Client) (_ *followerReports, stop func()) {
	var earlier earlierFollower
	reports := newFollowerReports(func(ctx context.Context, r api.BackupReport) error {
		c := members()
		if err := earlier.look(ctx, c); err != nil {
			return err
		}

		r.Store = stores.Name(o.Store)
		return c.ReportBackup(ctx, r)
	})
	reporting, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { reports.run(reporting) })

	return reports, func() {
		cancel()
		running.Wait()

		last, began := reports.latest()
		last.Store = stores.Name(o.Store)
		if stoppedOnPurpose(context.Cause(ctx)) {
			last.Retired = true
			last.Following = earlier.afterDeparture()
			began = earlier.known
		}
		if began {
			o.report(ctx, members(), last)
		}
	}
}

// checkRecipients returns an error if the store is reachable but its recipients do not match the requested
// ones. An unreachable store is not an error, because the follower waits for it.
func (o *backupFollowOptions) checkRecipients(ctx context.Context, store backup.Store) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, first := stores.RecipientsOf(ctx, store)
	if first == nil {
		return nil
	}
	root, err := stores.OpenRoot(o.Store)
	if err != nil {
		return err
	}
	if _, err := root.List(ctx, backup.EncryptedMarker); err != nil {
		return nil
	}
	if _, again := stores.RecipientsOf(ctx, store); again != nil && again.Error() == first.Error() && ctx.Err() == nil {
		return again
	}
	return nil
}

// followedCluster implements follow.Cluster.
type followedCluster struct {
	o     *backupOptions
	log   *client.LogReader
	store backup.Store
	saver backup.Saver
	note  func(line string)
	saved api.BackupReport // sent after each full backup

	responded      bool      // a member has served a request for the log
	lackedErasures time.Time // when a member that runs 0.8.0 last refused to list its tombstones
}

func (c *followedCluster) End(ctx context.Context) (api.Snapshot, error) {
	s, err := c.log.End(ctx)
	if err != nil {
		return s, c.translate(err)
	}

	// The follower asks for the end of the log before it writes anything.
	c.responded = true
	err = c.o.confirmPlaintext(ctx, c.log.Client(), c.store)
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); ok {
		return s, &follow.FatalError{Err: refused}
	}
	return s, err
}

func (c *followedCluster) Log(ctx context.Context, after uint64, maxBytes int64) (api.Snapshot, []byte, error) {
	s, file, err := clusterLog{c.log}.Log(ctx, after, maxBytes)
	return s, file, c.translate(err)
}

func (c *followedCluster) Erasures(ctx context.Context, since ident.Stamp) (api.Erasures, error) {
	if time.Since(c.lackedErasures) < askForErasuresEvery {
		return api.Erasures{}, errors.ErrUnsupported
	}

	found, err := c.log.Client().Erasures(ctx, time.UnixMilli(since.Millis()))
	if errors.Is(err, errors.ErrUnsupported) {
		c.lackedErasures = time.Now()
	}
	return found, err
}

// Save saves a full backup. Only a fork is a fatal error. It leaves all others to the log requests, which try
// every member.
func (c *followedCluster) Save(ctx context.Context) (backup.Backup, error) {
	saved, err := c.saveWith(ctx, c.log.Client(), c.o.acceptor(ctx, c.store))
	if err == nil {
		c.o.report(ctx, c.log.Client(), c.saved)
	}
	return saved, err
}

// saveWith saves a full backup from members, without reporting it. accept is as in follow.Options.
func (c *followedCluster) saveWith(ctx context.Context, members *client.Client, accept func(string, []backup.Backup) error) (backup.Backup, error) {
	var done int64
	c.saver.Progress = func(p backup.Progress) { done = p.Bytes }

	for copied := int64(-1); ; copied = done {
		done = 0
		saved, err := c.saveSnapshot(ctx, members, accept)
		if !mayContinue(ctx, err, done > copied) {
			return saved, err
		}
		c.note(continuing + err.Error())
	}
}

// saveSnapshot is one attempt of saveWith, with a new snapshot.
func (c *followedCluster) saveSnapshot(ctx context.Context, members *client.Client, accept func(string, []backup.Backup) error) (backup.Backup, error) {
	s, err := members.Snapshot(ctx)
	if err != nil {
		return backup.Backup{}, err
	}
	if s.History == "" {
		return backup.Backup{}, &client.ReleaseError{Member: s.Member}
	}

	// In a split brain, a backup from one side and the log from the other could not be restored together.
	c.log.Prefer(s.Snapshot)

	c.saver.To = c.store
	if err := claim(ctx, members, c.store, s.Snapshot, &c.saver, accept); err != nil {
		return backup.Backup{}, err
	}
	saved, err := c.saver.Save(ctx, s.Snapshot, s, time.Now())
	if err != nil {
		return backup.Backup{}, err
	}

	c.o.saveErasures(ctx, members, c.store, saved.Backup)
	c.o.recordRecipients(ctx, members, c.store)
	return saved.Backup, nil
}

// translate converts a client.LogReader error for package follow. A certificate error is fatal only before
// the first successful response, when it points to a misconfiguration. After that, a follower that runs for
// months must survive certificate renewals.
func (c *followedCluster) translate(err error) error {
	_, unreachable := errors.AsType[*client.UnreachableError](err)
	switch {
	case err == nil:
		c.responded = true
	case unreachable && !c.responded && !client.Retryable(err):
		return &follow.FatalError{Err: err}
	case client.HasCode(err, api.CodeUnauthorized, api.CodeNotAllowed):
		return &follow.FatalError{Err: err}
	}
	return err
}
