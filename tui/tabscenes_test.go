package tui

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
	"github.com/tidaldb/tidal/tui/viewmodel/operations"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// pollerFunc is a poller that is a function.
type pollerFunc func(context.Context, viewmodel.Query) viewmodel.Report

func (f pollerFunc) Poll(ctx context.Context, q viewmodel.Query) viewmodel.Report { return f(ctx, q) }

// shardedSamples is five minutes of five members with eight shards. In trouble, eu-west is down, a copy moves, another
// one has failed, and a fault delays the messages of ap-south.
func shardedSamples(trouble bool) []viewmodel.Sample {
	samples := scenes.Named(map[bool]string{false: "calm", true: "down"}[trouble]).Samples
	for look, x := range samples {
		st := x.Status
		for i := range st.Regions {
			if r := &st.Regions[i]; r.Reachable {
				r.Disk, r.ClockSkewMS = &api.Disk{TotalBytes: 100 << 30, FreeBytes: uint64(70-6*i) << 30}, new(int64(3*i-4))
			}
		}
		for n := range 8 {
			s := api.Shard{Shard: n + 1, Slots: [2]int{32 * n, 32*n + 31}}
			for k := range 3 {
				r, lag := st.Regions[(n+k)%5], uint64(look*(k+1)%7)
				c := api.ShardCopy{Member: r.Name, State: api.CopyUnreachable}
				if r.Reachable {
					applied := *st.RelayLogLen - lag
					c = api.ShardCopy{Member: r.Name, State: api.CopyReady, AppliedIndex: applied, DurableIndex: applied - 900, LagEvents: &lag, DiskBytes: int64(400+17*n) << 20}
				}
				s.Copies = append(s.Copies, c)
			}
			st.Shards = append(st.Shards, s)
		}
		if trouble && look >= 50 {
			st.Shards[1].Copies = append(st.Shards[1].Copies, api.ShardCopy{Member: "eu-north", State: api.CopyFetching, Bytes: int64(look-49) * 26 << 20, Total: 417 << 20})
			st.Shards[2].Copies[0] = api.ShardCopy{Member: "ap-south", State: api.CopyFailed, Error: "checksum mismatch in 000012.sst"}
			st.Quorum.Spare = api.CanLose(st.Quorum.Spare, api.ReadyCopies(st.Shards))
			scenes.Because(st, api.HealthDegraded, "shard_short", "", "5 shards have fewer than 3 copies")
			end := scenes.Start().Add(320 * time.Second)
			scenes.Row(st, "ap-south").Faults = []api.Fault{{
				ID: "f-0ac8", Member: "ap-south", Peer: "us-east", Direction: api.DirectionBoth, Effect: api.FaultDelay, DelayMS: 200, LeftMS: end.Sub(st.At).Milliseconds(), ExpiresAt: end,
			}}
			st.BadLinks = forecast.DrillLinks("ap-south", scenes.Row(st, "ap-south").Faults)
			scenes.Because(st, api.HealthDegraded, "fault_injected", "ap-south", "f-0ac8")
		}
	}
	return samples
}

// operation began some seconds after the start of the scenes, and took 412 ms unless it runs.
func operation(id, verb, target, state string, second int) api.Operation {
	op := api.Operation{Op: id, Verb: verb, Target: target, State: state, Member: "us-east", KeyName: "oncall", StartedAt: scenes.Start().Add(time.Duration(second) * time.Second)}
	if state != api.OperationRunning {
		op.FinishedAt = new(op.StartedAt.Add(412 * time.Millisecond))
	}
	return op
}

// sceneReports returns the reports that go with shardedSamples.
func sceneReports(trouble bool, at time.Time) []viewmodel.Report {
	promote := operation("5f0c2a9e7b1d4c33a8e6f901", "promote", "us-east", api.OperationDone, 0)
	promote.Result = json.RawMessage(`{"ok":true,"leader":"us-east","term":42,"transfer":{"took_ms":31,"write_pause_ms":12},"acked":["us-west","ap-south"],"failed":[],
		"checks":[{"code":"voter","ok":true,"detail":"us-east votes"},{"code":"lag","ok":true,"detail":"it is 2 entries behind"}]}`)
	ops := operations.Report{Operations: []api.Operation{promote, operation("91c2", "reconcile", "eu-north", api.OperationDone, -7200)}}
	backups, age := checks.BackupsReport{Store: "s3://backups/prod"}, 3*time.Hour
	if trouble {
		reseed, remove := operation("77d1", "reseed", "eu-north", api.OperationRunning, 245), operation("c4e0", "members remove", "us-west", api.OperationFailed, 200)
		reseed.Progress = &api.Progress{Phase: "fetch", Step: 2, Of: 4, Bytes: 260 << 20, Total: 417 << 20, Rate: 5 << 20, ETAMS: new(int64(31_000))}
		remove.Problem = &api.Problem{Detail: "shard 2 would have one copy", Status: 409, Effect: api.EffectNone}
		ops.Operations = append([]api.Operation{operation("f-0ac8", "partition", "ap-south", api.OperationDone, 250), reseed, remove}, ops.Operations...)
		ops.Silent, age = []string{"eu-west"}, 31*time.Hour
	}
	for i, id := range []string{"7c1f20aa55", "e03b9d4177", "2a6f01c899"} {
		backups.Backups = append(backups.Backups, checks.BackupSummary{
			ID: id, ClusterID: "7f3a9c12d4e8b06f", TakenAt: at.Add(-age - time.Duration(i)*24*time.Hour), Index: uint64(47-6*i) * 1_000_003, Bytes: 3700 << 20, NewBytes: 212 << 20,
		})
	}
	if !trouble {
		backups.Logs = []checks.LogSummary{{ClusterID: "7f3a9c12d4e8b06f", From: backups.Backups[2].TakenAt, To: at.Add(-4 * time.Second), LastIndex: 48_251_000}}
	}
	return []viewmodel.Report{{Query: viewmodel.Query{Tab: "operations"}, At: at, Data: ops}, {Query: viewmodel.Query{Tab: "checks"}, At: at, Data: backups}}
}

// watching returns a model that has seen a scene and its reports.
func watching(trouble bool, width, height int, look theme.Options) model {
	o := options(nil)
	o.Cluster, o.Theme = "prod", look
	o.Drills = func(api.Status) []operations.DrillPlan {
		return []operations.DrillPlan{{
			Name: "leader-loss", Goal: "Show that another member leads after the leader is cut off",
			Steps: []operations.PlannedStep{{Name: "cut the leader off", Command: "tidalctl partition --isolate us-east --for 20s"}},
		}}
	}
	m := newModel(o, directly)
	for _, x := range shardedSamples(trouble) {
		m.state, m.kept, m.now = m.state.Add(x), keep(m.kept, x), x.At
	}
	for _, r := range sceneReports(trouble, m.now) {
		m = m.withReport(r, m.now)
	}
	next, _ := m.Update(tea.WindowSizeMsg{Width: width, Height: height})
	return next.(model)
}

// pressed returns the model after keys, named as bubbletea names them. Their commands are not run.
func pressed(m model, keys ...string) model {
	for _, k := range keys {
		next, _ := m.onKey(k)
		m = next.(model)
	}
	return m
}

// finish runs a command that does not wait, and gives its messages to the model.
func finish(t *testing.T, m model, cmd tea.Cmd) model {
	t.Helper()
	if cmd == nil {
		return m
	}
	switch msg := cmd().(type) {
	case tea.BatchMsg:
		for _, c := range msg {
			m = finish(t, m, c)
		}
	case reportMsg:
		next, more := m.Update(msg)
		m = finish(t, next.(model), more)
	}
	return m
}
