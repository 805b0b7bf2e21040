package doctor_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestExamine_PassesNothingThatASlowMemberContradicts(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		member, condition, stage string
		want                     string // the checks that fail; "?" marks an unknown result
	}{
		{"us-west", api.ConditionSlow, api.StageReplicate, "none_to_spare slow_member behind"},
		{"us-west", api.ConditionStuck, api.StageApply, "none_to_spare stuck_member slow_member? not_ready behind"},
		{"us-west", api.ConditionStuck, api.StageForward, "none_to_spare stuck_member slow_member? not_ready"},
		{"us-east", api.ConditionSlow, api.StageSync, "none_to_spare slow_member writes_slow"},
		{"us-east", api.ConditionStuck, api.StageSync, "none_to_spare stuck_member slow_member? not_ready writes_slow"},
		{"eu-west", api.ConditionSlow, api.StageApply, "none_to_spare slow_member non_voter_reads"},
	} {
		s := scenes.WithNonVoters(0)
		scenes.Measure(&s)
		before := doctor.Examine(doctor.Input{Status: s})
		scenes.Impede(&s, tc.member, tc.condition, tc.stage, 6000)

		var got []string
		for i, f := range doctor.Examine(doctor.Input{Status: s}) {
			if f.Bad() {
				got = append(got, f.Check)
			} else if f.OK == nil && before[i].OK != nil {
				got = append(got, f.Check+"?")
			}
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

func TestWritePath_AddsTheStagesThatFollowEachOther(t *testing.T) {
	t.Parallel()
	s := scenes.Status(scenes.Members(3), 0)
	scenes.Measure(&s)
	s.Regions[2].Progress.Forward.UsualMS = 900 // A majority is closer than that.
	s.Regions[0].Progress.Apply.WaitingMS = 900 // A single pause.

	f := doctor.Named("writes_slow").Check(doctor.Input{Status: s})
	if f.Bad() || *f.Measured != 24+27+1 || f.Detail != "forward 24ms, sync 3ms, replicate 27ms, apply 1ms" {
		t.Errorf("%s: %s", f.Sentence(), f.Detail)
	}
}

func TestWritesSlow_AllowsForTheDistance(t *testing.T) {
	t.Parallel()
	for roundTripMS, want := range map[float64]bool{300: false, 700: true} {
		s := scenes.Status(scenes.Members(3), 0)
		scenes.Measure(&s)
		s.Regions[0].Progress.Replicate.UsualMS = roundTripMS
		for _, r := range s.Regions[1:] {
			r.Progress.Forward = api.Timing{UsualMS: roundTripMS, LeastMS: roundTripMS}
		}

		if f := doctor.Named("writes_slow").Check(doctor.Input{Status: s}); f.Bad() != want {
			t.Errorf("with round trips of %.0f ms: %s", roundTripMS, f.Sentence())
		}
	}
}

func TestClockSkew_NamesOnlyTheClocksThatAreWrong(t *testing.T) {
	t.Parallel()
	s := sound()
	s.ClockLimitMS = 500
	s.Regions[1].ClockSkewMS = new(int64(700))
	s.Regions[2].ClockSkewMS = new(int64(2000)) // within the error of a slow link
	s.Health.Reasons = []api.Reason{{Code: api.ReasonClockSkew, Member: "b"}}

	if got, want := doctor.Named("clock_skew").Check(s).Claim(), "b has a clock that is off by 700ms."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestExamine_PassesNothingOfAMemberThatDoesNotFollow(t *testing.T) {
	t.Parallel()
	s := sound()
	s.Regions[1].Partitioned = true
	for _, check := range []string{"behind", "slow_member", "stuck_member"} {
		if f := doctor.Named(check).Check(s); f.OK != nil {
			t.Errorf("with a voter that is cut off: %s", f.Sentence())
		}
	}

	s.ClockLimitMS = 500
	s.Regions[1].ClockSkewMS = new(int64(3))
	s.Regions[2].ClockSkewMS = new(int64(3))
	if f := doctor.Named("clock_skew").Check(s); f.OK != nil {
		t.Errorf("with a clock that is no longer measured: %s", f.Sentence())
	}

	s = sound()
	s.Regions[1].Progress = &api.MemberProgress{Condition: api.ConditionWell}
	s.Health.Reasons = []api.Reason{{Code: api.ReasonBehind, Member: s.Regions[1].Name}}
	if f := doctor.Named("behind").Check(s); !f.Bad() {
		t.Errorf("with a voter that lacks a few entries from its absence: %s", f.Sentence())
	}

	s = sound()
	s.Regions[1].Ready = new(false)
	s.Regions[1].Quarantine = &api.Quarantine{Cause: "state_error"}
	if f := doctor.Named("not_ready").Check(s); !f.Bad() {
		t.Errorf("with a quarantined voter: %s", f.Sentence())
	}
}
