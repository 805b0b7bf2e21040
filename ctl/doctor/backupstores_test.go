package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// backedUp describes a cluster with one policy. It starts out healthy, with weekly backups that agent b serves.
type backedUp struct {
	in       doctor.Input
	policy   api.BackupPolicy
	record   api.BackupRecord // before the agent's report
	report   api.BackupReport // not sent if it has no agent
	reportAt time.Time
	agents   []api.BackupOffer
}

func newBackedUp() *backedUp {
	in := sound()
	in.ClusterID = "c"
	in.Backups = doctor.Backups{}
	saved := in.At.Add(-6 * day)

	b := &backedUp{in: in, record: api.BackupRecord{SavedAt: saved}, reportAt: in.At}
	b.policy = api.BackupPolicy{
		Store: "/my backups", Enabled: true, EveryMS: (7 * day).Milliseconds(), Follow: true, Host: "b",
		SetBy: api.SetByOperator, SetAt: in.At.Add(-30 * day), ClusterID: "c",
	}
	b.report = api.BackupReport{Store: b.policy.Store, LogUntil: in.At.Add(-4 * time.Second)}
	b.report.AgentProgress = api.AgentProgress{Agent: "b", SavedAt: saved}
	b.offer("a", api.StoreOffer{Failure: "elsewhere"})
	b.offer("b", api.StoreOffer{Serving: true})
	return b
}

func (b *backedUp) offer(agent string, o api.StoreOffer) {
	o.Store = b.policy.Store
	b.agents = append(b.agents, api.BackupOffer{Agent: agent, Stores: []api.StoreOffer{o}})
}

// lose stops agent b some time ago.
func (b *backedUp) lose(ago time.Duration) {
	b.agents = b.agents[:1]
	b.reportAt = b.in.At.Add(-ago)
}

func (b *backedUp) inherit(ago time.Duration) {
	b.agents = b.agents[:1]
	b.policy.ClusterID = "original"
	b.record = api.BackupRecord{RestoredAt: b.in.At.Add(-ago)}
	b.report.Agent = ""
}

func (b *backedUp) input() doctor.Input {
	record := b.record
	if b.report.Agent != "" {
		record = record.With(b.report, b.reportAt)
	}

	for i := range b.in.Regions {
		b.in.Regions[i].Upkeep.Backups = &record
		b.in.Regions[i].Upkeep.BackupPolicies = &api.BackupPolicies{Revision: 1, Stores: []api.BackupPolicy{b.policy}}
	}
	b.in.Regions[0].IsLeader = b.in.Leader != nil
	b.in.Regions[0].Upkeep.BackupAgents = b.agents
	return b.in
}

func TestBackupsStopped_ComparesWithThePolicy(t *testing.T) {
	t.Parallel()
	const (
		start   = "sudo systemctl enable --now tidal-backup"
		restart = "sudo systemctl restart tidal-backup"
		enable  = "tidalctl backup enable '/my backups'"
		explain = "tidalctl explain backups_stopped"
	)
	neverRan := func(b *backedUp) {
		b.agents = nil
		b.report.Agent = ""
	}
	ownFollower := func(store string) func(*backedUp) {
		return func(b *backedUp) {
			then := b.in.At.Add(-time.Hour)
			b.record = b.record.With(api.BackupReport{Store: store, LogUntil: then, Following: new(true)}, then)
		}
	}

	for _, c := range []struct {
		name            string
		change          func(*backedUp)
		state, severity string // severity is empty if the check passes
		says, command   string
	}{
		{"a weekly policy", func(*backedUp) {}, doctor.StoreOK, "", "4s ago, served by b", ""},
		{"a lease that is moving", func(b *backedUp) { b.lose(30 * time.Second) }, doctor.StoreWaiting, "", "lease", ""},
		{"a long first backup", func(b *backedUp) {
			b.policy.SetAt = b.in.At.Add(-time.Hour)
			b.report.LogUntil = time.Time{}
			b.report.SavedAt = time.Time{}
		}, doctor.StoreWaiting, "", "first backup", ""},
		{"an agent that never ran", neverRan, doctor.StoreNoAgent, doctor.Ticket, "no backup agent", start},
		{"no agent on Kubernetes", func(b *backedUp) {
			neverRan(b)
			b.in.Regions[0].GRPCAddr = "a.orders-peers:9600"
		}, doctor.StoreNoAgent, doctor.Ticket, "", "kubectl describe deployment orders-backup"},
		{"no agent, long before a backup is due", func(b *backedUp) {
			b.policy.Follow = false
			b.lose(2 * time.Minute)
			b.agents = nil
		}, doctor.StoreNoAgent, doctor.Ticket, "", start},
		{"a missed week", func(b *backedUp) { b.report.SavedAt = b.in.At.Add(-8 * day) }, doctor.StoreOverdue, doctor.Ticket, "8d", restart},
		{"a stalled log", func(b *backedUp) { b.report.LogUntil = b.in.At.Add(-2 * time.Minute) }, doctor.StoreOverdue, doctor.Ticket, "2m", restart},
		{"a failing prune", func(b *backedUp) { b.report.Failure = "prune: denied" }, doctor.StoreFailing, doctor.Ticket, "b: prune: denied", enable},
		{"a failure under a declared policy", func(b *backedUp) {
			b.report.Failure = "denied"
			b.policy.SetBy = api.SetByAgent
		}, doctor.StoreFailing, doctor.Ticket, "", restart},
		{"agents that all fail", func(b *backedUp) {
			b.lose(time.Hour)
			b.offer("b", api.StoreOffer{Failure: "disk full"})
			b.offer("c", api.StoreOffer{Failure: "elsewhere"})
		}, doctor.StoreFailing, doctor.Ticket, "b: disk full; a, c: elsewhere", enable},
		{"a directory whose agent has stopped", func(b *backedUp) { b.lose(time.Hour) }, doctor.StoreHostGone, doctor.Ticket, "is on b", start},
		{"a directory whose agent has stopped after an error", func(b *backedUp) {
			b.lose(time.Hour)
			b.report.Failure = "the logs have forked"
		}, doctor.StoreHostGone, doctor.Ticket, "the logs have forked", start},
		{"a directory whose host is gone", func(b *backedUp) {
			b.lose(time.Hour)
			b.policy.Host = "former"
		}, doctor.StoreHostGone, doctor.Ticket, "is on former", "sudo " + enable},
		{"a shared directory whose host is gone", func(b *backedUp) {
			b.lose(time.Hour)
			b.offer("c", api.StoreOffer{})
		}, doctor.StoreOverdue, doctor.Ticket, "the agent on c is about to take over", "tidalctl status"},
		{"a directory that is empty on the remaining host", func(b *backedUp) {
			b.lose(time.Hour)
			b.offer("c", api.StoreOffer{Empty: true})
		}, doctor.StoreHostGone, doctor.Ticket, "is on b", start},
		{"just restored", func(b *backedUp) { b.inherit(time.Hour) }, doctor.StorePaused, doctor.Warning, "--override=other_cluster", explain},
		{"restored in place a moment ago", func(b *backedUp) {
			b.inherit(5 * time.Second)
			b.in.Regions[0].Upkeep.ReplacedClusters = []string{b.policy.ClusterID}
		}, doctor.StorePaused, doctor.Warning, "about to resume", "tidalctl status"},
		{"restored in place, but not resumed", func(b *backedUp) {
			b.inherit(time.Hour)
			b.in.Regions[0].Upkeep.ReplacedClusters = []string{b.policy.ClusterID}
		}, doctor.StorePaused, doctor.Warning, "paused", explain},
		{"a store that has lost writes of the cluster", func(b *backedUp) {
			b.lose(time.Second)
			b.offer("b", api.StoreOffer{Failure: "the logs differ", Ahead: true})
		}, doctor.StoreFailing, doctor.Ticket, "the logs differ", "tidalctl explain backups_stopped"},
		{"restored days ago", func(b *backedUp) { b.inherit(2 * day) }, doctor.StorePaused, doctor.Ticket, "paused", explain},
		{"a store that was just taken over", func(b *backedUp) {
			b.lose(time.Second)
			b.offer("b", api.StoreOffer{Failure: "not ours", Owner: "5a2c5e1459303eac"})
		}, doctor.StoreFailing, doctor.Ticket, "cluster 5a2c5e14 has taken the store over", explain},
		{"a leader that was just lost", func(b *backedUp) { b.in.Leader = nil }, doctor.StoreUnknown, "", "no leader", ""},
		{"an agent that fails for lack of a leader", func(b *backedUp) {
			b.in.Leader = nil
			b.report.LogUntil = b.in.At.Add(-2 * time.Minute)
			b.report.Failure = "the log has not reached the store"
		}, doctor.StoreUnknown, "", "no leader", ""},
		{"an own follower that the agent has replaced", ownFollower("/my backups"), doctor.StoreOK, "", "", ""},
		{"a dead follower of another store", ownFollower("s3://far"), doctor.StoreOK, doctor.Ticket, "behind in s3://far", explain},
		{"a dead nightly job beside the policy", func(b *backedUp) {
			b.record.Job = api.BackupJob{At: b.in.At.Add(-6 * day), EveryMS: day.Milliseconds()}
		}, doctor.StoreOK, doctor.Ticket, "6d", explain},
		{"no leader", func(b *backedUp) {
			b.in.Leader = nil
			b.policy.Follow = false
			b.lose(time.Hour)
		}, doctor.StoreUnknown, "", "no leader", ""},
	} {
		b := newBackedUp()
		c.change(b)
		in := b.input()

		if got := doctor.BackupStores(in.Status)[0]; got.State != c.state {
			t.Errorf("%s: the store is %+v, want %s", c.name, got, c.state)
		}

		f := doctor.Named("backups_stopped").Check(in)
		severity, command := "", ""
		if f.Bad() {
			severity, command = f.Severity, f.Command
		}
		if f.OK == nil || severity != c.severity || command != c.command || !strings.Contains(f.Detail, c.says) {
			t.Errorf("%s: got %q and %q, want %q and %q with %q: %s", c.name, severity, command, c.severity, c.command, c.says, f.Sentence())
		}
	}
}

func TestContextStore_IsJudgedByItsPolicy(t *testing.T) {
	t.Parallel()
	b := newBackedUp()
	b.in.Backups = doctor.Backups{Store: b.policy.Store + "/", Newest: b.report.SavedAt, LogEnd: b.in.At}
	if v := verdict.Of(b.input()); len(v.Failed) > 0 {
		t.Errorf("a healthy weekly policy fails: %+v", v.Failed)
	}

	b.in.Backups.LogEnd = b.in.At.Add(-time.Hour)
	b.policy.Follow = false
	if v := verdict.Of(b.input()); len(v.Failed) > 0 {
		t.Errorf("a log that the policy no longer follows fails: %+v", v.Failed)
	}

	b.policy.Follow = true
	b.lose(time.Hour)
	next := verdict.Of(b.input()).Next
	if next.Code != "recovery_point" || !strings.HasSuffix(next.Text, "run this on b:") || !strings.Contains(next.Command, "systemctl") {
		t.Errorf("the advice does not start the agent: %+v", next)
	}
}
