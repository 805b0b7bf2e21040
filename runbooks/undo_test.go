package runbooks

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// site is a shop on a cluster with two kinds of faults, and the Journal of its drill. Its commands are
//
//	cut N HOW     begins a partition, which heal ends
//	stop N HOW    stops a member, until "start N HOW"
//
// HOW is ok, slow, fails or hangs. A fault takes effect in every case, and a start only if it succeeds.
type site struct {
	shop
	terminal context.Context // Its end kills the command that is running, as Ctrl-C does.

	mu           sync.Mutex
	cut          bool
	stopped      map[int]bool
	journal      []Undo
	stops, undos []int // in the order of their first attempts
	// The times at which the last fault began, a partition last ended, and the first undo command began.
	lastFault, healed, firstUndo time.Time
}

func newSite() *site { return &site{stopped: map[int]bool{}} }

func (s *site) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *site) Begin(Baseline) {}

func (s *site) Add(u Undo) { s.locked(func() { s.journal = append(s.journal, u) }) }

func (s *site) Done(u Undo) {
	s.locked(func() { s.journal = slices.DeleteFunc(s.journal, func(x Undo) bool { return x == u }) })
}

func (s *site) status(context.Context) (api.Status, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := sample()
	if s.cut {
		now.Regions[1].Faults = []api.Fault{{ID: "f-1"}}
	}
	now.Regions[2].Reachable = len(s.stopped) == 0
	if s.cut || len(s.stopped) > 0 {
		now.Health.Level = api.HealthDegraded
	}
	return now, nil
}

func (s *site) heal(context.Context) {
	s.locked(func() {
		if s.cut {
			s.healed = time.Now()
		}
		s.cut = false
	})
}

func (s *site) command(ctx context.Context, line string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if line == "tidalctl heal --all" {
		s.heal(ctx)
		return nil
	}
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	if s.terminal.Err() == nil {
		defer context.AfterFunc(s.terminal, kill)()
	}

	parts := strings.Fields(line)
	n, _ := strconv.Atoi(parts[1])
	s.locked(func() { s.begin(parts[0], n) })

	takes := map[string]time.Duration{"slow": 3 * time.Second, "hangs": time.Hour}[parts[2]]
	if client.Sleep(ctx, takes+time.Millisecond) != nil || parts[2] == "fails" {
		return &CommandError{Exit: 1, Why: "because"}
	}
	if parts[0] == "start" {
		s.locked(func() { delete(s.stopped, n) })
	}
	return nil
}

func (s *site) begin(verb string, n int) {
	switch verb {
	case "cut":
		s.cut = true
		s.lastFault = time.Now()
	case "stop":
		s.stopped[n] = true
		s.stops = slices.Compact(append(s.stops, n))
		s.lastFault = time.Now()
	case "start":
		if len(s.undos) == 0 {
			s.firstUndo = time.Now()
		}
		s.undos = slices.Compact(append(s.undos, n))
	}
}

func (s *site) run(ctx context.Context, book Runbook) Report {
	s.terminal = ctx
	r := Run{
		Book: book, Status: s.status, Command: s.command, Write: s.write, Beside: s.beside, Relieve: s.heal, Journal: s,
		See: func(Step, string) {}, End: func(Result) {},
	}
	return r.Do(ctx)
}

// leftByKill returns the members that would stay down if the drill were killed now, and the next one undid its journal.
func (s *site) leftByKill() map[int]bool {
	next := newSite()
	next.terminal = context.Background()
	var journal []Undo
	s.locked(func() {
		for n := range s.stopped {
			next.stopped[n] = true
		}
		journal = slices.Clone(s.journal)
	})

	r := Run{Command: next.command, End: func(Result) {}}
	r.Undo(context.Background(), journal)
	return next.stopped
}

// drawFile returns a drill that is breached a second after the shop goes down, and the steps whose undo commands cannot succeed.
func drawFile(t *rapid.T) (f File, broken map[int]bool) {
	f.Limits.Pause = time.Second
	if rapid.Bool().Draw(t, "probe") {
		f.Limits.Pause = NoLimit
		f.Probes = []Probe{{Command: "ping", Every: 100 * time.Millisecond, MayFailFor: time.Second}}
	}
	f.Load = rapid.SampledFrom([]string{"", "traffic", "traffic", "crash"}).Draw(t, "load")

	broken = map[int]bool{}
	how := rapid.SampledFrom([]string{"ok", "ok", "slow", "ok", "slow", "fails", "hangs", "ok"})
	for n := range rapid.IntRange(1, 6).Draw(t, "steps") {
		verb := rapid.SampledFrom([]string{"stop", "cut"}).Draw(t, "fault")
		step := Step{
			Command: fmt.Sprintf("%s %d %s", verb, n, how.Draw(t, "run")), Within: 8 * time.Second, Retry: rapid.Bool().Draw(t, "retry"),
			Hold: time.Duration(rapid.IntRange(0, 6).Draw(t, "hold")) * time.Second,
		}
		if verb == "stop" {
			undo := how.Draw(t, "undo")
			step.Undo = fmt.Sprintf("start %d %s", n, undo)
			broken[n] = undo == "fails" || undo == "hangs"
		}
		f.Steps = append(f.Steps, step)
	}
	return f, broken
}

func TestRun_LeavesNoFaultBehind(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		file, broken := drawFile(rt)
		moment := func(label string) time.Duration {
			return time.Second + time.Duration(rapid.IntRange(0, 40).Draw(rt, label))*730*time.Millisecond
		}
		outage, interrupt, kill := moment("outage"), 2*moment("interrupt"), moment("kill")

		var problems []string
		synctest.Test(t, func(t *testing.T) {
			s := newSite()
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(interrupt, cancel).Stop()
			defer time.AfterFunc(outage, func() { s.down.Store(true) }).Stop()
			afterKill := make(chan map[int]bool, 1)
			time.AfterFunc(kill, func() { afterKill <- s.leftByKill() })
			deadline := time.Now().Add(min(outage+time.Second, interrupt) + 2*time.Second)

			report := s.run(ctx, parsed(t, string(file.Marshal())))
			for n := range <-afterKill {
				if !broken[n] {
					problems = append(problems, fmt.Sprintf("step %d is not undone after a kill", n))
				}
			}
			problems = append(problems, s.problems(report, broken, deadline)...)
		})
		if len(problems) > 0 {
			rt.Fatalf("%s\n%s", strings.Join(problems, "\n"), file.Marshal())
		}
	})
}

// problems judges the site after a drill that had to stop by the deadline.
func (s *site) problems(r Report, broken map[int]bool, deadline time.Time) (all []string) {
	demand := func(ok bool, format string, args ...any) {
		if !ok {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	demand(!s.cut, "a partition is left")
	demand(s.running.Load() == 0, "a load or a probe is left")
	for n := range s.stopped {
		demand(broken[n], "step %d is not undone", n)
	}

	slices.Reverse(s.stops)
	demand(slices.Equal(s.stops, s.undos), "the steps %v were undone, want %v", s.undos, s.stops)
	demand(len(s.journal) == len(s.stopped), "the journal has %v, and %v are down", s.journal, s.stopped)

	demand(!s.lastFault.After(deadline), "a fault began %s late", s.lastFault.Sub(deadline))
	demand(!s.healed.After(deadline), "a partition ended %s late", s.healed.Sub(deadline))
	demand(!s.firstUndo.After(deadline), "the first undo began %s late", s.firstUndo.Sub(deadline))

	left := len(s.stopped) > 0
	demand(left == (r.Verdict == FaultsRemain), "the verdict is %s, and %v are down", r.Verdict, s.stopped)
	demand(left == (len(r.Changes) > 0), "the changes are %q, and %v are down", r.Changes, s.stopped)
	demand(left == (resultOf(r, StepHeal).Verdict != Pass), "%+v, and %v are down", resultOf(r, StepHeal), s.stopped)
	demand(r.StoppedBy == "" || r.Verdict != Pass, "a drill that stopped has passed")
	return all
}

func resultOf(r Report, name string) Result {
	return r.Steps[slices.IndexFunc(r.Steps, func(s Result) bool { return s.Name == name })]
}

func TestRun_NamesAMemberThatStaysDown(t *testing.T) {
	for how, want := range map[string]Verdict{"ok": Fail, "fails": Fail, "hangs": Aborted} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(5*time.Minute, cancel).Stop()

			got := newSite().run(ctx, parsed(t, "steps: [{within: 10m, run: stop 1 "+how+"}]"))
			for _, name := range []string{StepHeal, StepAsFound} {
				if step := resultOf(got, name); got.Verdict != want || step.Verdict == Pass || !strings.Contains(step.Detail, "c does not respond") {
					t.Errorf("%s: the verdict is %s, want %s: %+v", how, got.Verdict, want, step)
				}
			}
		})
	}
}

func TestRun_UndoesWithTheLeaderOfItsStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, commands := runShop(t.Context(), t, parsed(t, "steps:\n- run: elect b\n- run: elect c\n  undo: elect {leader-now}"))
		if want := []string{"elect b", "elect c", "elect b", "tidalctl heal --all", promote("a")}; !slices.Equal(commands, want) {
			t.Errorf("the commands are %q, want %q", commands, want)
		}
	})
}
