package runbooks

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRun_ReturnsLeadershipHoweverItEnds(t *testing.T) {
	for exit, want := range map[int]Verdict{0: Pass, 1: Fail, exitcode.Refused: Inconclusive, exitcode.Interrupted: Aborted} {
		for _, tc := range []struct{ drill, refused bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()

				f := newFake()
				f.does = map[string]func(context.Context) error{"disturb": func(context.Context) error {
					f.leader = "c"
					if want == Aborted {
						cancel()
					}
					return &CommandError{Exit: exit}
				}}
				if tc.refused {
					f.does["promote"] = exits(exitcode.Refused)
				}
				book := Script("mine", "disturb")
				book.Drill = tc.drill

				got := f.run(ctx, book)
				if got.Verdict != want || (f.leader != "a") != tc.refused {
					t.Errorf("%+v: the verdict is %s, want %s; %s leads", tc, got.Verdict, want, f.leader)
				}
				back := stepNamed(got, StepLeaderBack)
				advises := strings.HasSuffix(back.Detail, "tidalctl promote a")
				if back.Warning != tc.refused || advises != tc.refused || (len(got.Changes) > 0) != tc.refused {
					t.Errorf("%+v, %s: the step is %+v, and the changes are %q", tc, want, back, got.Changes)
				}
				asFound := stepNamed(got, StepAsFound)
				if tc.refused && asFound.Verdict == Pass && !asFound.Warning {
					t.Errorf("%s: the drill claims that nothing changed", want)
				}
			})
		}
	}
}

func TestRun_UndoesATransferThatWasInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		m := newModel()
		r := Run{Book: Script("mine", promote("b")), Status: m.status, See: func(Step, string) {}, End: func(Result) {}}
		r.Book.Drill = false
		r.Command = func(ctx context.Context, line string) error {
			// The members complete a transfer whether or not the command waits for it.
			time.AfterFunc(time.Second/2, func() { m.change(func() { m.leader = strings.Fields(line)[2] }) })
			cancel()
			return client.Sleep(ctx, time.Second)
		}
		r.Do(ctx)

		<-time.After(time.Minute)
		if s, _ := m.status(ctx); *s.Leader != "a" {
			t.Errorf("%s leads, want a", *s.Leader)
		}
	})
}

func TestReturnLeadership_LimitsTheAttemptsThatPauseWrites(t *testing.T) {
	for _, tc := range []struct {
		exits []int // of the first attempts
		want  bool
	}{
		{slices.Repeat([]int{exitcode.Refused}, 5), true},
		{[]int{exitcode.Failed}, true},
		{[]int{exitcode.Failed, exitcode.Unknown}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			attempts := 0
			r := Run{Status: f.status, See: func(Step, string) {}, End: func(Result) {}}
			r.Command = func(ctx context.Context, line string) error {
				attempts++
				if attempts <= len(tc.exits) {
					return &CommandError{Exit: tc.exits[attempts-1]}
				}
				return f.command(ctx, line)
			}

			if got := r.ReturnLeadership(t.Context(), "b"); got != tc.want {
				t.Errorf("after the exit codes %v: %t, want %t", tc.exits, got, tc.want)
			}
		})
	}
}

func TestDecideTransfer_Table(t *testing.T) {
	slowAt := func(stage string) func(*api.Status) {
		return func(s *api.Status) {
			s.Regions[1].Progress = &api.MemberProgress{Condition: api.ConditionSlow, Stage: stage}
		}
	}
	for name, tc := range map[string]struct {
		change func(*api.Status)
		want   transferAction
	}{
		"already the leader":    {func(s *api.Status) { s.Leader = new("b") }, transferUnneeded},
		"another voter is down": {func(s *api.Status) { s.Regions[2].Reachable = false }, transferNow},
		"far from the leader":   {slowAt(api.StageForward), transferNow},
		"slow disk":             {slowAt(api.StageSync), transferLater},
		"election":              {func(s *api.Status) { s.Leader = nil }, transferLater},
		"down":                  {func(s *api.Status) { s.Regions[1].Reachable = false }, transferLater},
		"warming":               {func(s *api.Status) { s.Regions[1].Warming = true }, transferLater},
		"not ready":             {func(s *api.Status) { s.Regions[1].Ready = new(false) }, transferLater},
		"partitioned":           {func(s *api.Status) { s.Regions[1].Partitioned = true }, transferLater},
		"learner":               {func(s *api.Status) { s.Regions[1].Role = api.RoleLearner }, transferLater},
		"demoted":               {func(s *api.Status) { s.Regions[1].Role = api.RoleNonVoter }, transferImpossible},
		"removed":               {func(s *api.Status) { s.Regions[1].Name = "d" }, transferImpossible},
	} {
		s := sample()
		tc.change(&s)
		if got, why := decideTransfer(s, "b"); got != tc.want {
			t.Errorf("%s: action %d (%s), want %d", name, got, why, tc.want)
		}
	}
}
