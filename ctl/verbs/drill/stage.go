package drill

import (
	"cmp"
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// localNodes is the default number of voters in a local cluster.
const localNodes = 3

// stage is the cluster on which drills run: the operator's, or one that was started for them.
type stage struct {
	runs.Shell
	client  *client.Client
	cluster *local.Cluster // nil for the operator's cluster
	args    runbooks.Args
	// restarts is set if members are restarted with localRestart rather than with the operator's command.
	restarts bool
}

const localRestart = "tidalctl faults restart {name}"

// connect returns the stage of the operator's cluster.
func (o *drillOptions) connect() (*stage, error) {
	endpoints, _, err := o.f.Target()
	if err != nil {
		return nil, err
	}
	s := &stage{Shell: runs.Shell{Factory: o.f, Endpoints: endpoints}, args: runbooks.Args{Restart: runs.FillIn(o.Restart), Hold: o.Hold}}
	s.client, err = o.f.On(endpoints, o.f.IO).Client(0)
	return s, err
}

// startLocal starts the cluster that a drill asks for. The caller stops it.
func (o *drillOptions) startLocal(ctx context.Context, d runbooks.Runbook) (*stage, error) {
	// The operator's command may stop a member without "faults kill", and expect it to be restarted, as under
	// tidald dev.
	spec := local.Spec{Env: o.f.Env, Members: d.Local.Members, NonVoters: d.Local.NonVoters, Supervise: o.script || o.Restart != ""}
	spec.ShortLog = d.DeletesData // The drill's items then soon exist only in their shard replicas.
	shape := o.shapeOf(d)
	spec.Secure = shape.secure
	spec.DefaultTimeouts = shape.defaultTimeouts
	if d.Local.Backup != "" {
		store, l, err := o.findBackup(ctx, d.Local.Backup)
		if err != nil {
			return nil, err
		}
		spec.Backup = &local.Backup{Store: store, Plan: l.Plan, Target: pinned(l)}
	}
	cluster, err := local.StartCluster(ctx, spec)
	if err != nil {
		return nil, err
	}
	if spec.Secure {
		o.f.Note("The cluster has TLS and keys: $TIDALCTL_CA_FILE, $TIDALCTL_TOKEN_FILE")
	}
	s := &stage{Shell: runs.Shell{Factory: localFactory(o.f, cluster), Endpoints: cluster.Endpoints(), Leftovers: new(runs.Leftovers)}, cluster: cluster}
	s.args = runbooks.Args{Restart: runs.FillIn(cmp.Or(o.Restart, localRestart)), Hold: o.Hold, Disks: s}
	s.restarts = o.Restart == ""
	s.Control, err = cluster.Serve()
	if err == nil && d.Runs == runbooks.Scale().Runs {
		err = s.startSpares(ctx, "eu-west", "eu-north")
	}
	if err == nil {
		s.client, err = s.Factory.Client(0)
	}
	if err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// startSpares starts members that wait for "tidalctl join".
func (s *stage) startSpares(ctx context.Context, names ...string) error {
	urls := map[string]string{}
	for _, name := range names {
		url, err := s.cluster.Add(ctx, name, "--await-join")
		if err != nil {
			return err
		}
		urls[name] = url
	}
	s.args.New = names
	s.args.Start = func(name, flags string) string { return "tidalctl --endpoint " + urls[name] + " join --yes " + flags }
	return nil
}

// stop ends a local cluster and removes its data. s may be nil.
func (s *stage) stop() {
	if s != nil && s.cluster != nil {
		s.Leftovers.Kill()
		s.cluster.Stop()
	}
}

// newRun prepares a drill for the stage.
func (s *stage) newRun(book runbooks.Runbook) *runbooks.Run {
	// Shards are created for the check only where they do not outlive the drill.
	book.Sharded = book.Sharded || book.Linearizable && s.cluster != nil
	run := runs.New(s.Factory, s.Endpoints, s.client, book, s.args)
	sh := s.Shell
	sh.Dir = book.Dir
	run.Command, run.Beside = sh.Run, sh.Beside
	run.Effects = func(line string, members []string) []harm.Effect { return effectsOf(s.Factory, line, members) }
	if s.cluster != nil {
		run.Repair = s.cluster.Repair
	}

	// A local member is back within a second, which no probe with a tolerance would notice.
	if down := book.FaultForProbes(); s.restarts && down > 0 {
		run.Args.Restart, run.Args.Down = runs.FillIn(localRestart+" --for "+down.String()), down
	}
	return run
}

// Compacted implements runbooks.Disks.
func (s *stage) Compacted(ctx context.Context, index uint64) error {
	for _, m := range s.cluster.Members() {
		c, err := s.Factory.At(m.HTTP, 0)
		if err != nil {
			return err
		}
		if err := local.Poll(ctx, func() bool {
			s, _, err := c.LocalStatus(ctx)
			return err == nil && len(s.Groups) > 0 && s.Groups[0].FirstIndex > index
		}); err != nil {
			return fmt.Errorf("the log of %s still has entry %d: %w", m.Name, index, err)
		}
	}
	return nil
}

// Replace implements runbooks.Disks.
func (s *stage) Replace(ctx context.Context, name string) error {
	err := s.cluster.Do(ctx, local.Empty, name)
	if err == nil {
		err = s.cluster.AwaitReady(ctx, name)
	}
	if err != nil && ctx.Err() == nil {
		return &runbooks.CommandError{Exit: exitcode.DrillFailed, Why: err.Error()}
	}
	return err
}
