package runbooks

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// shop is a fake cluster with a metered client, and an application that is up whenever writes are. Its commands are
//
//	down, up       begin and end an outage, which no status shows
//	outage         an outage of 15s
//	elect NAME     NAME leads
//	ping           fails during an outage
//	hang           never ends during an outage
//	traffic        runs until it is stopped
//	crash, quit    end after 3s, with 1 and with 0
//	missing        ends at once with 127
type shop struct {
	*Meter
	down    atomic.Bool
	written atomic.Uint64
	running atomic.Int64 // loads and probes

	stop    context.CancelFunc
	writing sync.WaitGroup
}

func (s *shop) write(ctx context.Context) (Writes, error) {
	s.Meter = NewMeter()
	ctx, s.stop = context.WithCancel(context.WithoutCancel(ctx))
	s.writing.Go(func() {
		for client.Sleep(ctx, 10*time.Millisecond) == nil {
			if s.down.Load() {
				s.Fail()
				continue
			}
			s.Acknowledge(4 * time.Millisecond)
			s.written.Add(1)
		}
	})
	return s, nil
}

func (s *shop) Acknowledged() uint64 { return s.written.Load() }

func (s *shop) Audit(context.Context) (Count, error) {
	s.stop()
	s.writing.Wait()
	return Count{Acknowledged: s.written.Load()}, nil
}

func (s *shop) beside(ctx context.Context, line, _ string) error {
	s.running.Add(1)
	defer s.running.Add(-1)
	switch {
	case line == "ping" && s.down.Load():
		return &CommandError{Exit: 7, Why: "connection refused"}
	case line == "traffic", line == "hang" && s.down.Load():
		return client.Sleep(ctx, 100*time.Hour)
	case line == "crash":
		return errors.Join(client.Sleep(ctx, 3*time.Second), &CommandError{Exit: 1, Why: "out of stock"})
	case line == "quit":
		return client.Sleep(ctx, 3*time.Second)
	case line == "missing":
		return &CommandError{Exit: 127, Why: "not found"}
	}
	return nil
}

// runShop runs a drill, and returns its report and its commands.
func runShop(ctx context.Context, t *testing.T, book Runbook) (Report, []string) {
	t.Helper()
	f, s := newFake(), &shop{}
	var announced, ended []string
	r := Run{
		Book: book, Status: f.status, Write: s.write, Beside: s.beside, See: func(Step, string) {},
		Planned: func(names []string) { announced, ended = names, nil }, End: func(r Result) { ended = append(ended, r.Name) },
		Command: func(ctx context.Context, line string) error {
			f.commands = append(f.commands, line)
			switch verb, argument, _ := strings.Cut(line, " "); verb {
			case "down", "up":
				s.down.Store(verb == "down")
			case "elect":
				f.leader = argument
			case "outage":
				s.down.Store(true)
				defer s.down.Store(false)
				return client.Sleep(ctx, 15*time.Second)
			}
			return nil
		},
	}
	report := r.Do(ctx)
	if s.running.Load() != 0 {
		t.Errorf("%d loads or probes outlast the drill", s.running.Load())
	}
	if report.Verdict == Pass && !slices.Equal(announced, ended) {
		t.Errorf("the steps %q were announced, and %q ran", announced, ended)
	}
	return report, f.commands
}

func parsed(t *testing.T, text string) Runbook {
	t.Helper()
	file, err := ParseFile([]byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return file.Runbook()
}

func TestRun_JudgesLimitsProbesAndTheLoad(t *testing.T) {
	const blip = "\nsteps: [{run: down, hold: 1s}, {run: up, hold: 19s}]"
	for _, tc := range []struct {
		name, file string
		want       Verdict
		decisive   string // the name of the step
	}{
		{"within all limits", "load: traffic\nprobes: [{run: ping, every: 100ms, may_fail_for: 2s}]\nlimits: {pause: 2s, p99: 5ms, failed: 6%}" + blip, Pass, StepHealthy},
		{"a lower pause", "limits: {pause: 900ms}" + blip, Fail, LimitPause},
		{"a lower p99", "limits: {p99: 3ms}" + blip, Fail, LimitP99},
		{"fewer failures", "limits: {failed: 4%}" + blip, Fail, LimitFailed},
		{"no failures", "limits: {failed: 0%}\nsteps: [{hold: 1s}]", Pass, StepHealthy},
		{"an outage without a limit", "steps: [{run: outage}]", Fail, LimitPause},
		{"an outage that is allowed", "limits: {pause: none}\nsteps: [{run: outage}]", Pass, StepHealthy},
		{"an outage that begins with the last step", "steps: [{run: down}]", Fail, LimitPause},
		{"a probe fails for too long", "probes: [{run: ping, every: 100ms, may_fail_for: 500ms}]" + blip, Fail, "probe: ping"},
		{"a probe may not fail", "probes: [{run: ping, every: 900ms}]" + blip, Fail, "probe: ping"},
		{"a probe hangs", "probes: [{run: hang, every: 100ms, may_fail_for: 1500ms}]" + blip, Fail, "probe: hang"},
		{"a probe fails from the last step on", "limits: {pause: none}\nprobes: [{run: ping, every: 1m, may_fail_for: 5s}]\nsteps: [{run: down}]", Fail, "probe: ping"},
		{"a probe never passes", "probes: [missing]" + blip, Inconclusive, StepBeside},
		{"the load does not start", "load: missing" + blip, Inconclusive, StepBeside},
		{"the load dies", "load: crash" + blip, Fail, StepLoad},
		{"the load ends", "load: quit" + blip, Inconclusive, "up"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got, commands := runShop(t.Context(), t, parsed(t, tc.file))
				if got.Verdict != tc.want || got.Steps[got.Decisive()].Name != tc.decisive {
					t.Errorf("the verdict is %s, want %s by %q: %+v", got.Verdict, tc.want, tc.decisive, got.Steps)
				}
				if tc.decisive == StepBeside && slices.Contains(commands, "down") {
					t.Error("the fault was caused")
				}
			})
		})
	}
}

func TestScript_FailsAfterAnOutage(t *testing.T) {
	for _, command := range []string{"outage", "down"} {
		synctest.Test(t, func(t *testing.T) {
			got, _ := runShop(t.Context(), t, Script("mine", command))
			if got.Verdict != Fail || got.Criteria[0].Verdict != Fail || got.TookMS > 16_000 {
				t.Errorf("%s: the verdict is %s after %d ms, with %+v", command, got.Verdict, got.TookMS, got.Criteria)
			}
		})
	}
}

func TestRun_StopsItsLoadWhenItIsInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(5*time.Second, cancel)
		got, _ := runShop(ctx, t, parsed(t, "load: traffic\nprobes: [{run: hang, may_fail_for: 1m}]\nsteps: [{run: down, hold: 1h}]"))
		if got.Verdict != Aborted || got.TookMS != 5000 {
			t.Errorf("the verdict is %s after %d ms: %+v", got.Verdict, got.TookMS, got.Steps)
		}
	})
}

func TestRun_TellsTheFirstLeaderFromTheCurrentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, commands := runShop(t.Context(), t, parsed(t, "steps:\n- run: elect {follower}\n- run: note {leader} {leader-now}"))
		if !slices.Contains(commands, "note a b") || got.Steps[2].Kind != KindFault || got.Steps[2].Command != "note a b" {
			t.Errorf("the commands are %q, the steps %+v", commands, got.Steps)
		}
	})
}
