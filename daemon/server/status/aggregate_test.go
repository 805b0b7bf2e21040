package status

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

var testNow = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// says makes the row of a voter that responds: its state is at applied, it names leader in term ("": none), and its
// last contact with the leader was ago before. The leader's own row has ago 0.
func says(id, name, leader string, term, applied uint64, ago time.Duration) Report {
	g := api.GroupStatus{
		Group: "0", Role: api.RoleVoter, State: "follower", Term: term, FirstIndex: 2,
		LastIndex: applied, DurableIndex: applied, CommitIndex: applied, AppliedIndex: applied,
		LeaderAgeMS: new(ago.Milliseconds()),
	}
	if leader != "" {
		g.Leader = &leader
		g.LeaderLast = &g.LastIndex
	}
	if leader == id {
		g.State = "leader"
	}
	return Report{
		Member: api.Member{ID: id, Name: name, Role: api.RoleVoter},
		Local: &api.LocalStatus{
			Name: name, ID: id, ClusterID: "c1", Phase: api.PhaseServing, Ready: true, UptimeMS: 60_000,
			Groups: []api.GroupStatus{g},
		},
	}
}

func silent(id, name, code string) Report {
	return Report{Member: api.Member{ID: id, Name: name, Role: api.RoleVoter}, Err: &api.RowError{Code: code}}
}

// uninitialized makes the row of a declared member that waits for its cluster.
func uninitialized(name string, answers bool) Report {
	r := Report{Member: api.Member{Name: name, Role: api.RoleVoter}}
	if answers {
		r.Local = &api.LocalStatus{Name: name, Phase: api.PhaseWaiting, UptimeMS: 60_000}
	} else {
		r.Err = &api.RowError{Code: "refused"}
	}
	return r
}

func with(r Report, change func(*api.LocalStatus, *api.GroupStatus)) Report {
	change(r.Local, &r.Local.Groups[0])
	return r
}

func crammed(a *api.LocalStatus, _ *api.GroupStatus) {
	a.Disk = &api.Disk{TotalBytes: 64 << 20, FreeBytes: 5 << 20, ReserveBytes: 8 << 20, Full: true}
}

// A quarantined voter still votes but does not serve, so the last sound one must not fail.
func TestAggregate_SpareIsSound(t *testing.T) {
	quarantined := func(a *api.LocalStatus, g *api.GroupStatus) {
		g.Quarantine = &api.Quarantine{Cause: "divergent", Votes: true}
	}
	for bad, want := range []int{1, 1, 0, 0} {
		rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, time.Second), says("3", "c", "1", 7, 9, time.Second)}
		for i := range bad {
			rows[2-i] = with(rows[2-i], quarantined)
		}
		if q := aggregate("a", rows, testNow).Quorum; q.Up != 3 || q.Spare != want {
			t.Errorf("%d of 3 in quarantine: %+v, want 3 up and %d to spare", bad, q, want)
		}
	}
}

func heardOf(last uint64) func(*api.LocalStatus, *api.GroupStatus) {
	return func(_ *api.LocalStatus, g *api.GroupStatus) { g.LeaderLast = &last }
}

// want is what a status must say; a row is "applied/lag", with ! when unreachable, ~ when cut off.
type want struct {
	leader     string
	term       uint64
	relay      *uint64
	relayAge   *int64
	level      string
	reasons    []string // code or code:member
	quorum     api.Quorum
	rows       []string
	consistent bool
	views      string
}

func TestAggregate(t *testing.T) {
	q := func(voters, up, needed, spare int) api.Quorum {
		return api.Quorum{Voters: voters, Up: up, Needed: needed, Spare: spare}
	}
	sec := time.Second
	for _, tc := range []struct {
		name string
		rows []Report
		want want
	}{
		{
			name: "all up",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, sec), says("3", "c", "1", 7, 120, sec)},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), level: "ok", quorum: q(3, 3, 2, 1), rows: []string{"125/0", "125/0", "120/5"}, consistent: true},
		},
		{
			name: "one dead: the worst case, and it is said",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, sec), silent("3", "c", "timeout")},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), level: "degraded", reasons: []string{"member_unreachable:c"}, quorum: q(3, 2, 2, 0), rows: []string{"125/0", "125/0", "!~0/125"}, consistent: true},
		},
		{
			name: "the leader does not Local: the newest index that any member has received, with its age",
			rows: []Report{silent("1", "a", "timeout"), with(says("2", "b", "1", 7, 120, 2*sec), heardOf(123)), with(says("3", "c", "1", 7, 121, sec), heardOf(125))},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), relayAge: new(int64(1000)), level: "degraded", reasons: []string{"member_unreachable:a"}, quorum: q(3, 2, 2, 0), rows: []string{"!~0/125", "120/5", "121/4"}, consistent: true},
		},
		{
			name: "of two with the same index, the newer one",
			rows: []Report{silent("1", "a", "timeout"), with(says("2", "b", "1", 7, 120, 2*sec), heardOf(125)), with(says("3", "c", "1", 7, 121, sec), heardOf(125))},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), relayAge: new(int64(1000)), level: "degraded", reasons: []string{"member_unreachable:a"}, quorum: q(3, 2, 2, 0), rows: []string{"!~0/125", "120/5", "121/4"}, consistent: true},
		},
		{
			name: "no leader, but earlier contact with one",
			rows: []Report{silent("1", "a", "refused"), with(says("2", "b", "", 8, 120, 2*sec), heardOf(125)), says("3", "c", "", 9, 121, sec)},
			want: want{term: 9, relay: new(uint64(125)), relayAge: new(int64(2000)), level: "critical", reasons: []string{"no_leader", "member_unreachable:a"}, quorum: q(3, 2, 2, 0), rows: []string{"!~0/125", "120/5", "121/4"}, consistent: true},
		},
		{
			name: "no leader, and no contact with one: null",
			rows: []Report{says("1", "a", "", 1, 1, sec), says("2", "b", "", 1, 1, sec), silent("3", "c", "refused")},
			want: want{term: 1, level: "critical", reasons: []string{"no_leader", "member_unreachable:c"}, quorum: q(3, 2, 2, 0), rows: []string{"1/null", "1/null", "!~0/null"}, consistent: true},
		},
		{
			name: "no quorum",
			rows: []Report{says("1", "a", "", 7, 125, 2*sec), silent("2", "b", "refused"), silent("3", "c", "refused")},
			want: want{term: 7, level: "critical", reasons: []string{"no_leader", "no_quorum", "member_unreachable:b", "member_unreachable:c"}, quorum: q(3, 1, 2, 0), rows: []string{"125/null", "!~0/null", "!~0/null"}, consistent: true},
		},
		{
			name: "a member that answers and is cut off does not count for the quorum",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, sec), says("3", "c", "", 7, 90, 6*sec)},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), level: "degraded", reasons: []string{"member_partitioned:c"}, quorum: q(3, 2, 2, 0), rows: []string{"125/0", "125/0", "~90/35"}, views: "7 a: a b; 7 -: c", consistent: true},
		},
		{
			name: "an old leader and a new one: both sides are shown, the newer term leads",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "2", 8, 130, 0), says("3", "c", "2", 8, 130, sec)},
			want: want{leader: "b", term: 8, relay: new(uint64(130)), level: "degraded", reasons: []string{"leaders_disagree"}, quorum: q(3, 3, 2, 1), rows: []string{"125/5", "130/0", "130/0"}, views: "8 b: b c; 7 a: a"},
		},
		{
			name: "a disagreement beside one that knows no leader",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "2", 8, 130, 0), says("3", "c", "", 8, 130, sec)},
			want: want{leader: "b", term: 8, relay: new(uint64(130)), level: "degraded", reasons: []string{"leaders_disagree"}, quorum: q(3, 3, 2, 1), rows: []string{"125/5", "130/0", "130/0"}, views: "8 b: b; 7 a: a; 8 -: c"},
		},
		{
			name: "the named leader answers that it has stepped down: no member leads",
			rows: []Report{with(says("1", "a", "", 7, 125, sec), func(_ *api.LocalStatus, g *api.GroupStatus) { g.LeaderLast = nil }), with(says("2", "b", "1", 7, 125, sec), heardOf(124)), with(says("3", "c", "1", 7, 125, sec), heardOf(124))},
			want: want{term: 7, relay: new(uint64(124)), relayAge: new(int64(1000)), level: "critical", reasons: []string{"no_leader"}, quorum: q(3, 3, 2, 1), rows: []string{"125/0", "125/0", "125/0"}, consistent: true},
		},
		{
			name: "quarantined",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, sec), with(says("3", "c", "", 0, 0, 0), func(a *api.LocalStatus, g *api.GroupStatus) {
				a.Ready, g.State, g.Quarantine, g.LeaderAgeMS = false, stateClosed, &api.Quarantine{Cause: "log_corrupt"}, nil
			})},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), level: "degraded", reasons: []string{"member_quarantined:c"}, quorum: q(3, 2, 2, 0), rows: []string{"125/0", "125/0", "0/125"}, consistent: true},
		},
		{
			name: "behind, and not ready",
			rows: []Report{says("1", "a", "1", 7, 5000, 0), says("2", "b", "1", 7, 5000-behindEvents, sec), with(says("3", "c", "1", 7, 5000-behindEvents-1, sec), func(a *api.LocalStatus, _ *api.GroupStatus) { a.Ready = false })},
			want: want{leader: "a", term: 7, relay: new(uint64(5000)), level: "degraded", reasons: []string{"member_not_ready:c", "member_behind:c"}, quorum: q(3, 3, 2, 1), rows: []string{"5000/0", "3976/1024", "3975/1025"}, consistent: true},
		},
		{
			name: "a follower's disk is full",
			rows: []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, sec), with(says("3", "c", "1", 7, 9, sec), crammed)},
			want: want{leader: "a", term: 7, relay: new(uint64(9)), level: "degraded", reasons: []string{"disk_full:c"}, quorum: q(3, 2, 2, 0), rows: []string{"9/0", "9/0", "9/0"}, consistent: true},
		},
		{
			name: "the leader's disk is full: no member with free space leads",
			rows: []Report{with(says("1", "a", "1", 7, 9, 0), crammed), says("2", "b", "1", 7, 9, sec), says("3", "c", "1", 7, 9, sec)},
			want: want{leader: "a", term: 7, relay: new(uint64(9)), level: "critical", reasons: []string{"disk_full:a"}, quorum: q(3, 2, 2, 0), rows: []string{"9/0", "9/0", "9/0"}, consistent: true},
		},
		{
			name: "the leader is quarantined, and takes no writes",
			rows: []Report{with(says("1", "a", "1", 7, 9, 0), func(_ *api.LocalStatus, g *api.GroupStatus) {
				g.Quarantine = &api.Quarantine{Cause: "state_error", Votes: true}
			})},
			want: want{leader: "a", term: 7, relay: new(uint64(9)), level: "critical", reasons: []string{"member_quarantined:a"}, quorum: q(1, 1, 1, 0), rows: []string{"9/0"}, consistent: true},
		},
		{
			name: "an outbox has failed",
			rows: []Report{with(says("1", "a", "1", 7, 9, 0), func(a *api.LocalStatus, _ *api.GroupStatus) { a.Outbox.Error = new("input/output error") })},
			want: want{leader: "a", term: 7, relay: new(uint64(9)), level: "degraded", reasons: []string{"outbox_failed:a"}, quorum: q(1, 1, 1, 0), rows: []string{"9/0"}, consistent: true},
		},
		{
			name: "two members: none may be lost, and all is well",
			rows: []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, sec)},
			want: want{leader: "a", term: 7, relay: new(uint64(9)), level: "ok", quorum: q(2, 2, 2, 0), rows: []string{"9/0", "9/0"}, consistent: true},
		},
		{
			name: "four members, two dead",
			rows: []Report{says("1", "a", "", 7, 9, sec), says("2", "b", "", 7, 9, sec), silent("3", "c", "timeout"), silent("4", "d", "timeout")},
			want: want{term: 7, level: "critical", reasons: []string{"no_leader", "no_quorum", "member_unreachable:c", "member_unreachable:d"}, quorum: q(4, 2, 3, 0), rows: []string{"9/null", "9/null", "!~0/null", "!~0/null"}, consistent: true},
		},
		{
			name: "a single member",
			rows: []Report{says("1", "a", "1", 2, 9, 0)},
			want: want{leader: "a", term: 2, relay: new(uint64(9)), level: "ok", quorum: q(1, 1, 1, 0), rows: []string{"9/0"}, consistent: true},
		},
		{
			name: "a learner is a row and no voter",
			rows: []Report{says("1", "a", "1", 2, 9, 0), func() Report { r := says("2", "b", "1", 2, 4, sec); r.Member.Role = api.RoleLearner; return r }()},
			want: want{leader: "a", term: 2, relay: new(uint64(9)), level: "ok", quorum: q(1, 1, 1, 0), rows: []string{"9/0", "4/5"}, consistent: true},
		},
		{
			name: "before the cluster is initialized no member is cut off",
			rows: []Report{uninitialized("a", true), uninitialized("b", true), uninitialized("c", false)},
			want: want{level: "critical", reasons: []string{"no_leader", "member_unreachable:c", "member_not_ready:a", "member_not_ready:b"}, quorum: q(3, 2, 2, 0), rows: []string{"0/null", "0/null", "!~0/null"}, consistent: true},
		},
		{
			name: "a member without a group in an initialized cluster",
			rows: []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, sec), func() Report { r := uninitialized("c", true); r.Member.ID = "3"; return r }()},
			want: want{leader: "a", term: 7, relay: new(uint64(125)), level: "degraded", reasons: []string{"member_not_ready:c"}, quorum: q(3, 2, 2, 0), rows: []string{"125/0", "125/0", "0/125"}, consistent: true},
		},
		{
			name: "a leader that the roster does not know is named by its number",
			rows: []Report{says("1", "a", "9", 7, 125, sec)},
			want: want{leader: "9", term: 7, relay: new(uint64(125)), relayAge: new(int64(1000)), level: "ok", quorum: q(1, 1, 1, 0), rows: []string{"125/0"}, consistent: true},
		},
		{
			name: "no member responds",
			rows: []Report{silent("1", "a", "timeout")},
			want: want{level: "unknown", quorum: q(1, 0, 1, 0), rows: []string{"!~0/null"}, consistent: true},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			got := aggregate("a", tc.rows, testNow)
			if g := summary(got); !reflect.DeepEqual(g, tc.want) {
				t.Errorf("aggregate:\n got %s\nwant %s", text(g), text(tc.want))
			}
			for _, r := range got.Regions {
				if (r.Error == nil) != r.Reachable {
					t.Errorf("row %s: reachable %v with error %v", r.Name, r.Reachable, r.Error)
				}
				if r.IsLeader != (got.Leader != nil && r.Name == *got.Leader) {
					t.Errorf("row %s: is_leader %v", r.Name, r.IsLeader)
				}
			}
		})
	}
}

func summary(s api.Status) want {
	w := want{term: s.Term, relay: s.RelayLogLen, relayAge: s.RelayLogAgeMS, level: s.Health.Level, quorum: s.Quorum, consistent: s.Consistent}
	if s.Leader != nil {
		w.leader = *s.Leader
	}
	for _, r := range s.Health.Reasons {
		if r.Member != "" {
			r.Code += ":" + r.Member
		}
		w.reasons = append(w.reasons, r.Code)
	}
	for _, r := range s.Regions {
		lag := "null"
		if r.LagEvents != nil {
			lag = text(*r.LagEvents)
		}
		t := text(r.AppliedEvents) + "/" + lag
		if r.Partitioned {
			t = "~" + t
		}
		if !r.Reachable {
			t = "!" + t
		}
		w.rows = append(w.rows, t)
	}
	for i, v := range s.Views {
		if i > 0 {
			w.views += "; "
		}
		leader := "-"
		if v.Leader != nil {
			leader = *v.Leader
		}
		w.views += text(v.Term) + " " + leader + ":"
		for _, m := range v.Members {
			w.views += " " + m
		}
	}
	return w
}

func text(v any) string {
	if w, ok := v.(want); ok {
		v = map[string]any{
			"leader": w.leader, "term": w.term, "relay": w.relay, "age": w.relayAge, "level": w.level, "reasons": w.reasons,
			"quorum": w.quorum, "rows": w.rows, "consistent": w.consistent, "views": w.views,
		}
	}
	b, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// Reports of different members at about the same time differ only in the reporting member, the time, and how long the
// rows took (nats-server#2792). When an unreachable member was last seen does not depend on the reporting member.
func TestAggregate_ObserversAgree(t *testing.T) {
	t.Parallel()
	rows := []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, time.Second), silent("3", "c", "timeout")}
	other := []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, time.Second), silent("3", "c", "timeout")}
	other[0].Took, other[1].Took = 3*time.Millisecond, 0
	contact3(rows, 4*time.Second, 5*time.Second)
	contact3(other, 5*time.Second, 6*time.Second)
	one := aggregate("a", rows, testNow)
	two := aggregate("b", other, testNow.Add(time.Second))
	two.Observer, two.At = one.Observer, one.At
	for i := range two.Regions {
		two.Regions[i].TookMS = one.Regions[i].TookMS
		if r := &two.Regions[i]; r.Reachable { // seen when it was asked
			r.LastSeen = one.Regions[i].LastSeen
		}
	}
	if x, y := text(one), text(two); x != y {
		t.Errorf("a reports\n%s\nb reports\n%s", x, y)
	}
}

// contact3 sets the last contact with member 3 in the first two of rows.
func contact3(rows []Report, a, b time.Duration) {
	rows[0].Local.HeardMS = map[string]int64{"2": 10, "3": a.Milliseconds()}
	rows[1].Local.HeardMS = map[string]int64{"1": 10, "3": b.Milliseconds()}
}

// LastSeen is the last contact of any responding member; for a member that responds it is now.
func TestAggregate_LastSeen(t *testing.T) {
	t.Parallel()
	rows := []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, time.Second), silent("3", "c", "timeout"), silent("4", "d", "refused"), silent("", "e", "refused")}
	contact3(rows, 7*time.Second, 3*time.Second)
	rows[0].Local.HeardMS[""] = 1 // of an empty id
	var got []string
	for _, r := range aggregate("a", rows, testNow).Regions {
		if r.LastSeen == nil {
			got = append(got, r.Name+" never")
		} else {
			got = append(got, r.Name+" "+testNow.Sub(*r.LastSeen).String())
		}
	}
	if want := "[a 0s b 0s c 3s d never e never]"; fmt.Sprint(got) != want {
		t.Errorf("last seen %v, want %s", got, want)
	}
}

// BenchmarkAggregate computes the status of a cluster from the responses of its members, of which every fourth is
// silent.
func BenchmarkAggregate(b *testing.B) {
	for _, n := range []int{3, 7, 200} {
		rows := []Report{says("0", "m0", "0", 7, 100, 0)}
		for i := 1; i < n; i++ {
			id, name := fmt.Sprint(i), fmt.Sprint("m", i)
			if i%4 == 3 {
				rows = append(rows, silent(id, name, "unreachable"))
			} else {
				rows = append(rows, says(id, name, "0", 7, 99, time.Second))
			}
		}
		b.Run(fmt.Sprintf("members=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				aggregate("m0", rows, testNow)
			}
		})
	}
}

// The status names the free space at which writes continue, which is more than the reserve.
func TestFullText(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]api.Disk{
		"17 MiB are free, and client writes need 20 MiB": {FreeBytes: 17 << 20, ReserveBytes: 16 << 20, NeedBytes: 20 << 20},
		"20 MiB are free, and client writes need 21 MiB": {FreeBytes: 20 << 20, ReserveBytes: 16<<20 + 4, NeedBytes: 20<<20 + 5},
	} {
		if got := fullText(d); got != want {
			t.Errorf("%+v: %s, want %s", d, got, want)
		}
	}
}

// Non-voters that are lost, or whose clocks are wrong, are reported. They change neither the quorum nor which clock is right.
func TestAggregate_NonVotersDoNotCount(t *testing.T) {
	rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, 0), says("3", "c", "1", 7, 9, 0)}
	rows[0].Local.ClockLimitMS, rows[0].Local.Clocks = 500, []api.Clock{{ID: "2"}, {ID: "3"}}
	for _, id := range []string{"4", "5", "6", "7"} {
		r := silent(id, "edge"+id, "refused")
		r.Member.Role = api.RoleNonVoter
		rows = append(rows, r)
		rows[0].Local.Clocks = append(rows[0].Local.Clocks, api.Clock{ID: id, SkewMS: 60_000})
	}
	s := aggregate("a", rows, testNow)
	if want := (api.Quorum{Voters: 3, Up: 3, Needed: 2, Spare: 1}); s.Quorum != want || s.Health.Level != api.HealthDegraded {
		t.Errorf("quorum %+v, health %s", s.Quorum, s.Health.Level)
	}
	codes := map[string]int{}
	for _, r := range s.Health.Reasons {
		if codes[r.Code]++; len(r.Member) == 1 {
			t.Errorf("a voter is blamed: %+v", r)
		}
	}
	if codes[api.ReasonUnreachable] != 4 || codes[api.ReasonClockSkew] != 4 {
		t.Errorf("reasons: %+v", s.Health.Reasons)
	}
}

func TestAggregate_HasTheClockLimitOfTheLeader(t *testing.T) {
	rows := []Report{says("1", "a", "2", 7, 9, 0), says("2", "b", "2", 7, 9, 0)}
	rows[0].Local.ClockLimitMS = 100
	rows[1].Local.ClockLimitMS = 5000
	if got := aggregate("a", rows, testNow).ClockLimitMS; got != 5000 {
		t.Errorf("with the leader: %d ms, want 5000", got)
	}

	rows[1] = silent("2", "b", "refused")
	if got := aggregate("a", rows, testNow).ClockLimitMS; got != 100 {
		t.Errorf("without the leader: %d ms, want 100", got)
	}
}
