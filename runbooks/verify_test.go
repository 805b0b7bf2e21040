package runbooks

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// verifiedRun returns a run on m that verifies its faults. The status shows each of m's partitions, whose creator is the drill
// unless it isolates the non-voter.
func verifiedRun(m *model, book Runbook, scripted bool) *Run {
	owner := faults.Owner{Tag: "d000001", Scripted: scripted}
	status := func(ctx context.Context) (api.Status, error) {
		s, err := m.status(ctx)

		m.mu.Lock()
		defer m.mu.Unlock()
		for i := range s.Regions {
			r := &s.Regions[i]
			r.Reachable = !m.stopped[r.Name]

			creator := owner
			if r.Role == api.RoleNonVoter {
				creator = faults.Owner{Tag: "d000002"}
			}
			if left := time.Until(m.cut[r.Name]); left > 0 {
				r.Faults = []api.Fault{{ID: creator.PartitionID(strings.Repeat(string("abcd"[i]), 8)), LeftMS: left.Milliseconds()}}
			}
		}
		return s, err
	}

	return &Run{
		Book: book, Owner: owner, Status: status, Write: m.write,
		Command: func(ctx context.Context, line string) error {
			if line == "true" || strings.HasSuffix(line, "--dry-run") {
				return nil
			}
			return m.command(ctx, line)
		},
		Effects: func(line string, members []string) []harm.Effect {
			if strings.HasSuffix(line, "--dry-run") {
				return []harm.Effect{{DryRun: true}}
			}
			return modelEffects(line, members)
		},
		Beside: func(ctx context.Context, _, _ string) error { return client.Sleep(ctx, time.Second) },
		Repair: func(context.Context) error {
			m.change(func() { clear(m.stopped) })
			return nil
		},
		See: func(Step, string) {}, End: func(Result) {},
	}
}

// playWith runs r, and calls meanwhile after the given time.
func playWith(t *testing.T, r *Run, after time.Duration, meanwhile func()) Report {
	var other sync.WaitGroup
	defer other.Wait()
	other.Go(func() {
		if meanwhile != nil && client.Sleep(t.Context(), after) == nil {
			meanwhile()
		}
	})
	return r.Do(t.Context())
}

func TestRun_VerifiesItsFaults(t *testing.T) {
	const cut = "tidalctl partition --isolate b --for 1m"
	held := Step{Command: cut, Hold: 20 * time.Second}
	healAll := func(m *model) { clear(m.cut) }

	for name, c := range map[string]struct {
		steps     []Step
		scripted  bool
		meanwhile func(*model)
		verdict   Verdict
		warning   bool
		detail    string
	}{
		"a partition that holds":      {steps: []Step{held}, verdict: Pass, detail: "for 20s"},
		"someone else heals it":       {steps: []Step{held}, meanwhile: healAll, verdict: Inconclusive, detail: "but not by a step"},
		"a script may have healed it": {steps: []Step{held}, scripted: true, meanwhile: healAll, verdict: Pass, warning: true, detail: "but not by a step"},
		"a later step heals it":       {steps: []Step{held, {Command: "tidalctl heal --all", Hold: 5 * time.Second}}, verdict: Pass, detail: "f-bbbbbbbb"},
		"it expires during the hold":  {steps: []Step{{Command: "tidalctl partition --isolate b --for 3s", Hold: 9 * time.Second}}, verdict: Pass, detail: "f-bbbbbbbb"},
		"a member that stays down":    {steps: []Step{{Command: "tidalctl faults kill b", Hold: 9 * time.Second}}, verdict: Pass, detail: "b down from"},
		"a member that is paused briefly": {
			steps:   []Step{{Command: "tidalctl faults pause b", Hold: time.Second}, {Command: "tidalctl faults resume b"}},
			verdict: Pass, detail: "for 1s",
		},
		"a command without an effect":      {steps: []Step{{Command: "true"}}, scripted: true, verdict: Inconclusive, detail: "tested nothing"},
		"a forgotten --dry-run":            {steps: []Step{{Command: cut + " --dry-run"}}, verdict: Inconclusive, detail: "tested nothing"},
		"only a hold":                      {steps: []Step{{Hold: time.Second}}, verdict: Inconclusive, detail: "tested nothing"},
		"a script whose effect is visible": {steps: []Step{{Command: "ssh stop b", Hold: time.Second}}, scripted: true, verdict: Pass, detail: "b down from"},
		"a script whose member stays down": {steps: []Step{{Command: "ssh stop b", Undo: "true", Hold: 9 * time.Second}}, scripted: true, verdict: Pass, detail: "b down from"},
		"a supervisor ends a script's fault": {
			steps: []Step{{Command: "ssh stop b", Undo: "true", Hold: 20 * time.Second}}, scripted: true, meanwhile: func(m *model) { clear(m.stopped) },
			verdict: Inconclusive, detail: "b was back after",
		},
		"someone else starts the member": {
			steps: []Step{{Command: "tidalctl faults kill b", Hold: 9 * time.Second}}, meanwhile: func(m *model) { clear(m.stopped) },
			verdict: Inconclusive, detail: "but not by a step",
		},
		"someone else's partition": {
			steps: []Step{held}, meanwhile: func(m *model) { m.cut["r"] = time.Now().Add(time.Second) },
			verdict: Pass, warning: true, detail: "another drill or an operator injected f-dddddddd-d000002",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel()
			var meanwhile func()
			if c.meanwhile != nil {
				meanwhile = func() { m.change(func() { c.meanwhile(m) }) }
			}

			report := playWith(t, verifiedRun(m, File{Name: "drill", Steps: c.steps}.Runbook(), c.scripted), 5*time.Second, meanwhile)
			got := stepNamed(report, StepFaults)
			if report.Verdict != c.verdict || got.Verdict != c.verdict || got.Warning != c.warning || !strings.Contains(got.Detail, c.detail) {
				t.Errorf("%s: %s, with %+v", name, report.Verdict, got)
			}
		})
	}
}

func TestRun_CutsOffTheMemberThatLeadsWhenTheFaultBegins(t *testing.T) {
	cutLeader := Step{Command: "tidalctl partition --isolate {leader} --for 5s"}
	for name, c := range map[string]struct {
		file    File
		verdict Verdict
		victim  string
	}{
		"while the application starts": {File{Probes: []Probe{{Command: "./health"}}, Steps: []Step{cutLeader}}, Pass, "b"},
		"a probe uses the roles too":   {File{Probes: []Probe{{Command: "./health {follower}"}}, Steps: []Step{cutLeader}}, Inconclusive, ""},
		"during an earlier hold":       {File{Steps: []Step{{Hold: 5 * time.Second}, cutLeader}}, Inconclusive, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel()
			report := playWith(t, verifiedRun(m, c.file.Runbook(), false), 500*time.Millisecond, func() { m.change(func() { m.leader = "b" }) })

			var victim string
			for _, line := range m.commands {
				if args := strings.Fields(line); args[1] == "partition" {
					victim = args[3]
				}
			}
			if report.Verdict != c.verdict || victim != c.victim {
				t.Errorf("%s: %s after cutting off %q: %+v", name, report.Verdict, victim, report.Steps)
			}
		})
	}
}
