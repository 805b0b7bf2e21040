package members

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestRemainingSteps(t *testing.T) {
	t.Parallel()
	const old, newer, holding = "0.5.0 base", "0.6.0 base notes", "0.6.0 base notes hold"
	before := api.Upgrade{Active: []string{"base"}}
	waits := api.Upgrade{Active: []string{"base"}, Waiting: []string{"notes"}}
	done := api.Upgrade{Active: []string{"base", "notes"}}
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	following := func(reported time.Time) func(*upgradeFacts) {
		return func(f *upgradeFacts) {
			f.status.Regions[0].Upkeep = &api.Upkeep{Backups: &api.BackupRecord{LogUntil: now, Follower: api.BackupFollower{At: reported}}}
		}
	}

	for name, c := range map[string]struct {
		upgrade   api.Upgrade
		a, b, ctl string // the version, and then the capabilities
		change    func(*upgradeFacts)
		want      string // the codes of the steps
		says      string
	}{
		"not begun":                    {upgrade: before, a: old, b: old, ctl: newer, want: "restart", says: "hosts of a, b"},
		"not begun, without numbers":   {upgrade: before, a: "dev base", b: "dev base", ctl: "dev base notes", want: "restart", says: "hosts of a, b"},
		"halfway":                      {upgrade: waits, a: newer, b: old, ctl: newer, want: "restart", says: "hosts of b,"},
		"halfway and held":             {upgrade: waits, a: holding, b: old, ctl: newer, want: "restart finalize", says: "step 2: release the hold"},
		"halfway, no new capability":   {upgrade: done, a: "0.6.10 base notes", b: "0.6.9 base notes", ctl: newer, want: "restart tidalctl", says: "hosts of b,"},
		"two builds":                   {upgrade: done, a: "abc base notes", b: "def base notes", ctl: newer, want: "restart", says: "abc and def"},
		"held":                         {upgrade: waits, a: holding, b: holding, ctl: newer, want: "finalize"},
		"activating":                   {upgrade: waits, a: newer, b: newer, ctl: newer, want: "activate"},
		"done":                         {upgrade: done, a: newer, b: newer, ctl: newer, says: "nothing remains to do"},
		"done, but for this tidalctl":  {upgrade: done, a: newer, b: newer, ctl: old, want: "tidalctl"},
		"done, with a recent follower": {upgrade: done, a: newer, b: newer, ctl: newer, change: following(now)},
		"done, with an old follower":   {upgrade: done, a: newer, b: newer, ctl: newer, change: following(time.Time{}), want: "backup_follower", says: "nothing remains"},
		"done, with an agent": {
			upgrade: done, a: newer, b: newer, ctl: newer,
			change: func(f *upgradeFacts) {
				report := api.BackupReport{Store: "/b", LogUntil: now, AgentProgress: api.AgentProgress{Agent: "a"}}
				f.status.Regions[0].Upkeep = &api.Upkeep{Backups: new(api.BackupRecord{}.With(report, now))}
			},
		},
		"halfway on Kubernetes": {
			upgrade: waits, a: newer, b: old, ctl: newer, want: "restart", says: "roll out the new image to b,",
			change: func(f *upgradeFacts) { f.status.Regions[0].GRPCAddr = "a.tidal-peers:9600" },
		},
		"a silent member": {
			upgrade: done, a: newer, b: newer, ctl: newer, want: "respond",
			change: func(f *upgradeFacts) { f.status.Regions[1].Reachable = false },
		},
		"a member that converts its data": {
			upgrade: done, a: newer, b: newer, ctl: newer, want: "ready",
			change: func(f *upgradeFacts) { f.status.Regions[1].Ready = new(false) },
		},
		"from 0.4.0": {
			upgrade: done, a: newer, b: newer, ctl: newer, want: "bundles analysis", says: "optional: upgrade books to the latest analyzer version",
			change: func(f *upgradeFacts) {
				f.oldBundles = []string{"a", "b"}
				f.oldAnalysis = []string{"books"}
			},
		},
	} {
		tool := strings.Fields(c.ctl)
		facts := upgradeFacts{status: api.Status{At: now, Leader: new("a")}, version: tool[0], capabilities: tool[1:]}
		roster := &api.Roster{}
		for i, member := range []string{c.a, c.b} {
			id, has := string(rune('a'+i)), strings.Fields(member)
			facts.status.Regions = append(facts.status.Regions, api.Region{ID: id, Name: id, Reachable: true, Version: &has[0], Capabilities: has[1:]})
			roster.Members = append(roster.Members, api.Member{ID: id, Capabilities: has[1:]})
		}
		if c.change != nil {
			c.change(&facts)
		}

		steps := remainingSteps(upgradeOf(facts.status, api.LocalStatus{Upgrade: &c.upgrade, Roster: roster}), facts)
		var codes []string
		for _, step := range steps {
			codes = append(codes, step.Code)
		}
		notes := strings.Join(stepNotes(steps), "\n")
		if !slices.Equal(codes, strings.Fields(c.want)) || !strings.Contains(notes, c.says) {
			t.Errorf("%s: the steps are %v, want %q with %q:\n%s", name, codes, c.want, c.says, notes)
		}
	}
}
