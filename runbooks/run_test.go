package runbooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// fake is a small model of a cluster of three: commands change its leader and its health.
type fake struct {
	leader   string
	health   string
	commands []string
	// does replaces what a command does.
	does map[string]func(context.Context) error

	acknowledged uint64
	count        Count
	auditErr     error
}

func newFake() *fake { return &fake{leader: "a", health: api.HealthOK} }

func (f *fake) status(context.Context) (api.Status, error) {
	s := sample()
	s.Leader, s.Health.Level = &f.leader, f.health
	for i := range s.Regions {
		s.Regions[i].IsLeader = s.Regions[i].Name == f.leader
	}
	return s, nil
}

// sample is a healthy cluster of three, which a leads.
func sample() api.Status {
	s := api.Status{
		Leader: new("a"), Term: 4, ClusterID: "c", Consistent: true, Health: api.Health{Level: api.HealthOK},
		Quorum: api.Quorum{Voters: 3, Up: 3, Needed: 2, Spare: 1},
	}
	for _, name := range []string{"a", "b", "c"} {
		s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter, IsLeader: name == "a", Reachable: true, Takes: &api.Takes{Part: true, Entries: true}, BootEpoch: new(uint64(7)), Version: new("1.4.2"), HTTPAddr: name + ".example:9500"})
	}
	return s
}

func (f *fake) command(ctx context.Context, line string) error {
	f.commands = append(f.commands, line)
	if err := ctx.Err(); err != nil {
		return err
	}
	for part, do := range f.does {
		if strings.Contains(line, part) {
			return do(ctx)
		}
	}
	switch {
	case strings.Contains(line, "partition --isolate a"):
		f.leader, f.health = "b", api.HealthDegraded
	case strings.Contains(line, "heal"):
		f.health = api.HealthOK
	case strings.Contains(line, "promote"):
		f.leader = strings.Fields(line)[2]
	}
	return nil
}

func (f *fake) Acknowledged() uint64 { f.acknowledged++; return f.acknowledged }

func (f *fake) Audit(context.Context) (Count, error) { return f.count, f.auditErr }

func (f *fake) run(ctx context.Context, book Runbook) Report {
	r := Run{
		Book: book, Args: Args{Restart: func(m api.Region) string { return "restart " + m.Name }},
		Status: f.status, Command: f.command,
		Write: func(context.Context) (Writes, error) { return f, nil },
		See:   func(Step, string) {}, End: func(Result) {},
	}
	return r.Do(ctx)
}

func drill(name string) Runbook {
	all := Drills()
	return all[slices.IndexFunc(all, func(d Runbook) bool { return d.Name == name })]
}

func exits(code int) func(context.Context) error {
	return func(context.Context) error { return &CommandError{Exit: code, Why: "because"} }
}

func TestRun_Verdicts(t *testing.T) {
	until := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, tc := range []struct {
		name   string
		change func(*fake)
		want   Verdict
		step   string // that decided it
		healed bool   // the faults were ended
	}{
		{"all is well", func(*fake) {}, Pass, "the cluster is healthy", true},
		{"not healthy before", func(f *fake) { f.health = api.HealthDegraded }, Inconclusive, "the cluster is healthy", false},
		{"the fault is refused", func(f *fake) { f.does = map[string]func(context.Context) error{"partition": exits(6)} }, Inconclusive, "cut the leader off; another member leads", true},
		{"no other member leads", func(f *fake) {
			f.does = map[string]func(context.Context) error{"partition": func(context.Context) error { return nil }}
		}, Fail, "cut the leader off; another member leads", true},
		{"not healthy after", func(f *fake) {
			f.does = map[string]func(context.Context) error{"heal": func(context.Context) error { return nil }}
		}, Fail, "the cluster is healthy again", true},
		{"a member does not confirm the end of its faults", func(f *fake) {
			f.does = map[string]func(context.Context) error{"heal": func(context.Context) error { return &CommandError{Exit: 23, Until: &until} }}
		}, FaultsRemain, "no fault remains", true},
		{"another step had failed before", func(f *fake) {
			f.does = map[string]func(context.Context) error{"partition": exits(1), "heal": exits(7)}
		}, FaultsRemain, "no fault remains", true},
		{"a fault that may remain is ended", func(f *fake) {
			f.does = map[string]func(context.Context) error{"partition": func(context.Context) error { return &CommandError{Exit: 23, Until: &until} }}
		}, Inconclusive, "cut the leader off; another member leads", true},
		{"a write is lost", func(f *fake) { f.count = Count{Acknowledged: 9, Lost: 1} }, Fail, "no acknowledged write is lost", true},
		{"a write is applied twice", func(f *fake) { f.count = Count{Acknowledged: 9, Extra: 1} }, Fail, "no acknowledged write is lost", true},
		{"a member cannot be asked", func(f *fake) { f.auditErr = errors.New("timeout") }, Inconclusive, "no acknowledged write is lost", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake()
				tc.change(f)
				got := f.run(t.Context(), drill("leader-loss"))
				if got.Verdict != tc.want || got.Steps[got.Decisive()].Name != tc.step {
					t.Errorf("the verdict is %s by %q, want %s by %q", got.Verdict, got.Steps[got.Decisive()].Name, tc.want, tc.step)
				}
				if healed := slices.Contains(f.commands, "tidalctl heal --all"); healed != tc.healed {
					t.Errorf("faults ended: %t, want %t", healed, tc.healed)
				}
				if (got.FaultsUntil != nil) != (tc.want == FaultsRemain) {
					t.Errorf("faults remain until %v, with the verdict %s", got.FaultsUntil, got.Verdict)
				}
			})
		})
	}
}

// Faults are ended although the context has ended, and the clients are audited.
func TestRun_StoppedByTheOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		f := newFake()
		f.does = map[string]func(context.Context) error{"partition": func(ctx context.Context) error {
			cancel()
			return &CommandError{Exit: 130}
		}}
		got := f.run(ctx, drill("leader-loss"))
		if got.Verdict != Aborted || got.Writes == nil || f.commands[len(f.commands)-1] != "tidalctl heal --all" {
			t.Errorf("the verdict is %s, the writes %v, the commands %q", got.Verdict, got.Writes, f.commands)
		}
	})
}

// The first member that does not come back ends the run, and the others are left alone.
func TestRollingRestart_StopsAtTheFirstFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		got := f.run(t.Context(), RollingRestart()) // the boot of the fake members never changes
		var verdicts []Verdict
		for _, s := range got.Steps {
			verdicts = append(verdicts, s.Verdict)
		}
		if want := []Verdict{Pass, Fail, Skipped, Skipped, Skipped, Pass}; !slices.Equal(verdicts, want) || !slices.Equal(f.commands, []string{"restart b"}) {
			t.Errorf("the steps are %v, want %v; the commands %q", verdicts, want, f.commands)
		}
	})
}

func TestJudge_Table(t *testing.T) {
	for exit, want := range map[int]Verdict{
		0: Pass, 1: Fail, 2: Fail, 8: Fail, 12: Fail, 20: Fail, 99: Fail, 124: Fail,
		3: Inconclusive, 4: Inconclusive, 6: Inconclusive, 7: Inconclusive, 9: Inconclusive, 64: Inconclusive, 127: Inconclusive,
		130: Aborted, 143: Aborted,
	} {
		if got := Judge(exit); got != want {
			t.Errorf("Judge(%d) = %s, want %s", exit, got, want)
		}
	}
}

func TestVerdict_Exit(t *testing.T) {
	for verdict, want := range map[Verdict]int{Pass: 0, Fail: 20, Inconclusive: 21, Aborted: 22, FaultsRemain: 23} {
		if got := verdict.Exit(); got != want {
			t.Errorf("%s exits with %d, want %d", verdict, got, want)
		}
	}
}

func TestCompare_Table(t *testing.T) {
	for _, tc := range []struct {
		name                  string
		counted               []uint64
		acknowledged, unknown uint64
		lost, extra           uint64
	}{
		{"equal", []uint64{5, 5, 5}, 5, 0, 0, 0},
		{"one of unknown outcome was applied", []uint64{6, 6, 6}, 5, 1, 0, 0},
		{"one member lacks two", []uint64{5, 3, 5}, 5, 1, 2, 0},
		{"one member has one too many", []uint64{6, 7, 6}, 5, 1, 0, 1},
		{"both", []uint64{4, 7}, 5, 0, 1, 2},
	} {
		if lost, extra := compare(tc.counted, tc.acknowledged, tc.unknown); lost != tc.lost || extra != tc.extra {
			t.Errorf("%s: %d lost and %d extra, want %d and %d", tc.name, lost, extra, tc.lost, tc.extra)
		}
	}
}

func TestReport_JUnit(t *testing.T) {
	r := Report{Name: "leader-loss", StartedAt: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC), TookMS: 6300, Steps: []Result{
		{Name: "one", Verdict: Pass, Detail: "leader b", TookMS: 1200},
		{Name: "two", Verdict: Fail, Detail: "leader <a>", LimitMS: 5000},
		{Name: "three", Verdict: Skipped},
		{Name: "four", Verdict: Inconclusive, Detail: "no response"},
	}}
	got, err := r.JUnit()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`<testsuite name="leader-loss" tests="4" failures="1" errors="1" skipped="1" time="6.300" timestamp="2027-01-02T03:04:05Z">`,
		`<testcase classname="leader-loss" name="one" time="1.200">`,
		`<failure message="leader &lt;a&gt; (limit 5.000s)">leader &lt;a&gt; (limit 5.000s)</failure>`,
		`<skipped></skipped>`,
		`<error message="inconclusive: no response">inconclusive: no response</error>`,
	} {
		if !strings.Contains(string(got), want) {
			t.Errorf("there is no %s in\n%s", want, got)
		}
	}
}

// The drill cuts off as many followers as the cluster can lose, which the copies of shards may limit.
func TestMinorityCut_KeepsACopyOfEachShard(t *testing.T) {
	for copies, want := range map[int]string{0: "--isolate b,c,d ", 1: "a shard has 1 current copy", 2: "--isolate b ", 3: "--isolate b,c ", 4: "--isolate b,c,d "} {
		s := sample()
		for _, name := range []string{"d", "e", "f", "g"} {
			s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter})
		}
		if copies > 0 {
			s.Shards = []api.Shard{{Shard: 1, Copies: slices.Repeat([]api.ShardCopy{{State: api.CopyReady}}, copies)}}
		}
		s.Quorum = api.Quorum{Voters: 7, Up: 7, Needed: 4, Spare: api.CanLose(3, api.ReadyCopies(s.Shards))}
		if steps, err := drill("minority-cut").Plan(s, Args{}); !strings.Contains(fmt.Sprint(steps, err), want) {
			t.Errorf("with %d copies: %v, %v; want %q", copies, steps, err, want)
		}
	}
}

func TestRun_WaitsForAMemberThatIsWarming(t *testing.T) {
	for name, c := range map[string]struct {
		warms, unready, limit time.Duration
		drill                 bool
		want                  Verdict
	}{
		"it warms for long":         {warms: 14 * time.Minute, unready: 14 * time.Minute, want: Pass},
		"it is not warming":         {unready: 3 * time.Minute, want: Fail},
		"it is sick after warming":  {warms: 3 * time.Minute, unready: 7 * time.Minute, want: Fail},
		"the warming does not end":  {warms: time.Hour, unready: time.Hour, want: Fail},
		"the operator sets a limit": {warms: 3 * time.Minute, unready: 3 * time.Minute, limit: time.Minute, want: Fail},
		"a drill keeps its limit":   {warms: 3 * time.Minute, unready: 3 * time.Minute, drill: true, want: Fail},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			r := Run{Book: Runbook{Drill: c.drill}, Limit: c.limit, See: func(Step, string) {}}
			r.Status = func(context.Context) (api.Status, error) {
				s := sample()
				s.Regions[1].Ready = new(time.Since(start) >= c.unready)
				s.Regions[1].Warming = time.Since(start) < c.warms
				return s, nil
			}

			got := r.try(t.Context(), Step{Until: []string{"member=b:ready"}, Within: 2 * time.Minute})
			if got.Verdict != c.want {
				t.Errorf("%s: %s (%s), want %s", name, got.Verdict, got.Detail, c.want)
			}
			if warming := time.Since(start) < c.warms; warming != strings.Contains(got.Detail, "b is warming") {
				t.Errorf("%s: the step has seen %q", name, got.Detail)
			}
		})
	}
}
