package progress

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// changesOf returns the changes that a member records which has the symptom of each moment.
func changesOf(watch time.Duration, symptom func(at time.Duration) api.Trouble) (changes []string) {
	var all troubles
	start := time.Unix(1e9, 0)
	for at := time.Duration(0); at < watch; at += judgeEvery {
		if !all.observe(start.Add(at), symptom(at)) {
			continue
		}

		c := all.latest
		if c.Over {
			changes = append(changes, fmt.Sprintf("%s ended after %s, %d times", c.Condition, time.Duration(c.DurationMS)*time.Millisecond, c.Times))
		} else {
			changes = append(changes, fmt.Sprintf("%s at %s", c.Condition, at))
		}
	}
	return changes
}

func between(from, to time.Duration, t api.Trouble) func(time.Duration) api.Trouble {
	return func(at time.Duration) api.Trouble {
		if at < from || at > to {
			return api.Trouble{}
		}
		return t
	}
}

func TestTroubles(t *testing.T) {
	const s = time.Second
	slow := api.Trouble{Condition: api.ConditionSlow, Stage: api.StageSync}
	hangs := func(at time.Duration) api.Trouble { // from the second 10 on
		return between(15*s, 25*s, api.Trouble{Condition: api.ConditionStuck, Stage: api.StageSync, TookMS: milliseconds(at - 10*s)})(at)
	}

	for name, c := range map[string]struct {
		symptom func(time.Duration) api.Trouble
		want    []string
	}{
		"a disk that hangs":         {hangs, []string{"stuck at 16s", "stuck ended after 15s, 1 times"}},
		"a moment":                  {between(10*s, 10*s, slow), nil},
		"the links of a peer's end": {between(10*s, 13*s, api.Trouble{Condition: api.TroubleLinks}), nil},
		"a trouble that goes on":    {between(10*s, time.Hour, slow), []string{"slow at 11s"}},
		"a trouble that grows worse": {
			func(at time.Duration) api.Trouble {
				if at < 15*s {
					return between(5*s, 15*s, slow)(at)
				}
				return hangs(at)
			},
			[]string{"slow at 6s", "stuck at 16s", "stuck ended after 20s, 1 times"},
		},
	} {
		if got := changesOf(time.Minute, c.symptom); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTroubles_AreFewHoweverAMemberFlaps(t *testing.T) {
	const mostInADay = 400
	for _, period := range []time.Duration{8 * time.Second, time.Minute, 5 * time.Minute, 16 * time.Minute, 20 * time.Minute} {
		changes := changesOf(24*time.Hour, func(at time.Duration) api.Trouble {
			return between(0, 3*time.Second, api.Trouble{Condition: api.TroubleNoClients})(at % period)
		})
		if len(changes) == 0 || len(changes) > mostInADay {
			t.Errorf("a trouble every %s makes %d events in a day", period, len(changes))
		}
	}
}

func TestNewTrouble(t *testing.T) {
	report := func(boot, number uint64) *api.Measurements {
		if number == 0 {
			return &api.Measurements{Boot: boot}
		}
		return &api.Measurements{Boot: boot, Trouble: &api.Trouble{Number: number}}
	}

	for name, c := range map[string]struct {
		before, now *api.Measurements
		want        bool
	}{
		"the first contact":          {nil, report(1, 7), false},
		"the first trouble":          {report(1, 0), report(1, 1), true},
		"the same again":             {report(1, 1), report(1, 1), false},
		"after a restart":            {report(1, 7), report(2, 1), true},
		"a late report of a process": {report(2, 0), report(1, 7), false},
	} {
		if got := newTrouble(c.before, c.now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestTroubles_AHandoverCuresNoLink(t *testing.T) {
	const handover = 20 * time.Second
	for name, c := range map[string]struct {
		trouble  api.Trouble
		returns  bool // 5s after the handover
		wantEnds []time.Duration
	}{
		"links that stay bad":     {api.Trouble{Condition: api.TroubleLinks}, true, nil},
		"links that are repaired": {api.Trouble{Condition: api.TroubleLinks}, false, []time.Duration{handover + window*time.Second}},
		"a disk that is well":     {api.Trouble{Condition: api.ConditionSlow, Stage: api.StageSync, TookMS: 800}, false, []time.Duration{handover + firstCalm}},
	} {
		var all troubles
		var ends []time.Duration
		start := time.Unix(1e9, 0)
		for at := time.Duration(0); at < time.Minute; at += judgeEvery {
			leader := ident.MemberID(1)
			if at >= handover {
				leader = 2
			}

			var symptom api.Trouble
			if at <= handover || c.returns && at >= handover+5*time.Second {
				symptom = c.trouble
			}

			all.follow(start.Add(at), leader, evidence{own: &api.Measurements{Sync: api.Timing{LeastMS: 1}}, network: true})
			if all.observe(start.Add(at), symptom) && all.latest.Over {
				ends = append(ends, at)
			}
		}

		if !slices.Equal(ends, c.wantEnds) {
			t.Errorf("%s: the trouble ends at %v, want %v", name, ends, c.wantEnds)
		}
	}
}

// observeFor reports a condition to all once a second, from one Unix time to another.
func observeFor(all *troubles, condition string, from, to int64) {
	for second := from; second <= to; second++ {
		all.observe(time.Unix(second, 0), api.Trouble{Condition: condition})
	}
}

func TestTroubles_AFullDiskEndsDuringAProbation(t *testing.T) {
	var all troubles
	observeFor(&all, api.TroubleDiskFull, 0, 10)
	observeFor(&all, api.TroubleUnsteady, 11, 13)
	if got := all.latest; !got.Over || got.Condition != api.TroubleDiskFull || got.DurationMS != 10_000 {
		t.Errorf("got %+v, want the end of a full disk after 10 s", got)
	}
}

func TestTroubles_FlushEndsOnlyAnIncidentThatIsOver(t *testing.T) {
	var all troubles
	observeFor(&all, api.TroubleDiskFull, 0, 10)
	if all.flush(time.Unix(10, 0)) {
		t.Error("the incident ended while the disk was still full")
	}

	observeFor(&all, "", 11, 11)
	if !all.flush(time.Unix(11, 0)) || all.latest.DurationMS != 10_000 {
		t.Errorf("got %+v, want the end of the incident after 10 s", all.latest)
	}
}

func TestTroubles_EndOnlyOnEvidence(t *testing.T) {
	behind := api.Trouble{Condition: api.TroubleBehind}
	slowDisk := api.Trouble{Condition: api.ConditionSlow, Stage: api.StageSync, TookMS: 800}
	measuresFollower := &api.Measurements{Acks: map[string]api.Timing{"2": {}}}

	for name, c := range map[string]struct {
		trouble        api.Trouble
		leader, member Member
		ends           bool
	}{
		"the leader measures it":        {behind, Member{Leader: true, Measured: measuresFollower}, Member{Measured: &api.Measurements{}}, true},
		"the leader gets no response":   {behind, Member{Leader: true, Measured: &api.Measurements{}}, Member{Measured: &api.Measurements{}}, false},
		"the leader has stopped":        {behind, Member{Leader: true, Measured: measuresFollower, Silent: true}, Member{Measured: &api.Measurements{}}, false},
		"there is no leader":            {behind, Member{Measured: measuresFollower}, Member{Measured: &api.Measurements{}}, false},
		"its disk needs no leader":      {slowDisk, Member{}, Member{Measured: &api.Measurements{Sync: api.Timing{LeastMS: 2}}}, true},
		"its disk is idle":              {slowDisk, Member{}, Member{Measured: &api.Measurements{}}, false},
		"its disk is as slow as before": {slowDisk, Member{}, Member{Measured: &api.Measurements{Sync: api.Timing{LeastMS: 700}}}, false},
		"its replica is closed":         {slowDisk, Member{Leader: true, Measured: measuresFollower}, Member{Measured: &api.Measurements{Closed: true}}, false},
		"it is waiting for a reseed":    {behind, Member{Leader: true, Measured: measuresFollower}, Member{Measured: &api.Measurements{Reseeds: true}}, false},
		"its own reports have stopped":  {behind, Member{Leader: true, Measured: measuresFollower}, Member{Measured: &api.Measurements{}, Silent: true}, false},
	} {
		c.member.ID = "2"
		c.member.Voter = true
		j := &Judgement{self: 2, order: []ident.MemberID{1, 2}, members: map[ident.MemberID]Member{1: c.leader, 2: c.member}}

		var all troubles
		for second := range int64(60) {
			var symptom api.Trouble
			if second < 10 {
				symptom = c.trouble
			}
			all.follow(time.Unix(second, 0), j.leader(), j.evidenceOn(2))
			all.observe(time.Unix(second, 0), symptom)
		}

		if all.latest.Number == 0 || all.latest.Over != c.ends {
			t.Errorf("%s: the last change is %+v", name, all.latest)
		}
	}
}

func TestSymptom_IgnoresAFormerLeadersLastReport(t *testing.T) {
	j := &Judgement{self: 2, order: []ident.MemberID{1, 2, 3}, members: map[ident.MemberID]Member{
		1: {ID: "1", Voter: true, Silent: true, Measured: &api.Measurements{Behind: []string{"2"}}},
		2: {ID: "2", Voter: true, Measured: &api.Measurements{}},
		3: {ID: "3", Voter: true, Leader: true, Measured: &api.Measurements{}},
	}}
	if got := j.symptom(false); got.Condition != "" {
		t.Errorf("the symptom is %+v", got)
	}
}

func TestTroubles_RecordThatAnIncidentHadSeveralProblems(t *testing.T) {
	var all troubles
	observeFor(&all, api.TroubleNoClients, 0, 10)
	observeFor(&all, api.TroubleDiskFull, 11, 20)
	observeFor(&all, "", 21, 30)
	if got := all.latest; !got.Over || !got.Several || got.CalmMS != firstCalm.Milliseconds() {
		t.Errorf("got %+v, want the end of several problems", got)
	}
}
