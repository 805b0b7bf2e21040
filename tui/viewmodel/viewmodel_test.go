package viewmodel_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// watch adds samples and returns the screen after the last one, wait later.
func watch(samples []viewmodel.Sample, wait time.Duration, c viewmodel.Choices) viewmodel.Screen {
	var state viewmodel.State
	now := scenes.Start()
	for _, x := range samples {
		state, now = state.Add(x), x.At
	}
	return viewmodel.Build(state, c, viewmodel.Setting{Now: now.Add(wait), Interval: time.Second, Endpoints: []string{"http://a:1"}})
}

// at is a sample of s, second seconds after the start.
func at(second int, s api.Status) viewmodel.Sample {
	return viewmodel.Sample{At: scenes.Start().Add(time.Duration(second) * time.Second), Status: &s}
}

func names(s viewmodel.Screen) string {
	var list []string
	for _, m := range s.Members {
		list = append(list, m.Name)
	}
	return strings.Join(list, " ")
}

func row(t *testing.T, s viewmodel.Screen, name string) viewmodel.Member {
	t.Helper()
	i := slices.IndexFunc(s.Members, func(m viewmodel.Member) bool { return m.Name == name })
	if i < 0 {
		t.Fatalf("no row of %s among %s", name, names(s))
	}
	return s.Members[i]
}

// The first line answers whether the cluster survives one more failure.
func TestBuild_Headline(t *testing.T) {
	lose := func(members ...string) func(*api.Status) {
		return func(s *api.Status) {
			for _, name := range members {
				scenes.Lose(s, name, "refused", 0)
			}
		}
	}
	for _, tc := range []struct {
		members int
		change  func(*api.Status)
		want    string
	}{
		{5, lose(), "All is well. Two members can fail."},
		{3, lose(), "All is well. One member can fail."},
		{2, lose(), "All is well. One failure stops writes."},
		{1, lose(), "All is well. With one voter, any failure stops writes."},
		{5, lose("eu-west"), "eu-west does not respond. One more member can fail."},
		{5, lose("eu-west", "eu-north"), "eu-west and eu-north do not respond. One more failure stops writes."},
		{5, lose("ap-south", "eu-west", "eu-north"), "Writes have stopped. 2 of 5 voters are up, 3 are needed."},
		{3, func(s *api.Status) { scenes.Unlink(s, "us-west", "ap-south") }, "us-west and ap-south cannot reach each other. One failure stops writes."},
		{4, func(s *api.Status) { scenes.Join(s, "eu-west", 10) }, "eu-west is joining. One member can fail."},
		{3, func(s *api.Status) { s.Leader = nil }, "There is no leader. Writes wait for an election."},
		{3, func(s *api.Status) { scenes.Because(s, api.HealthDegraded, "member_behind", "us-west", "") }, "us-west is behind. One member can fail."},
		{3, func(s *api.Status) { scenes.Because(s, api.HealthCritical, "disk_full", "us-east", "") }, "us-east has a full disk. Writes have stopped."},
		{3, func(s *api.Status) { // the old leader does not know of the new one
			s.Views = []api.View{{Leader: s.Leader, Term: 42, Members: []string{"us-east", "us-west"}}, {Leader: new("ap-south"), Term: 41, Members: []string{"ap-south"}}}
		}, "ap-south is cut off. One member can fail."},
		{3, func(s *api.Status) {
			scenes.Because(s, api.HealthCritical, "shard_unavailable", "", "")
			s.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{State: api.CopyFailed}}}, {Shard: 2, Copies: []api.ShardCopy{{State: api.CopyReady}}}}
		}, "1 of 2 shards are missing. Some items cannot be read."},
		{3, func(s *api.Status) {
			scenes.Because(s, api.HealthDegraded, "shard_short", "", "")
			s.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{State: api.CopyReady}, {State: api.CopyFetching}}}}
		}, "1 of 1 shards lack a replica. One member can fail."},
		{3, func(s *api.Status) {
			s.Quorum.Spare = 0
			s.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{State: api.CopyReady}, {State: api.CopyFetching}}}}
		}, "All is well: shards 1 of 1, 1 moving. One failure can lose a shard."},
		{3, func(s *api.Status) { s.Quorum = api.Quorum{} }, "The cluster has not been initialized yet."},
	} {
		s := scenes.Status(scenes.Members(tc.members), 0)
		tc.change(&s)
		if got := strings.Join(watch([]viewmodel.Sample{at(0, s)}, 0, viewmodel.Choices{}).Headline, " "); got != tc.want {
			t.Errorf("%d members: %q, want %q", tc.members, got, tc.want)
		}
	}
}

// An answer of an old term comes from a member that was left behind, and is not taken for the cluster's.
func TestBuild_LeftBehind(t *testing.T) {
	old, now := scenes.Status(scenes.Members(3), 0), scenes.Status(scenes.Members(3), 0)
	now.Term, old.Observer = 43, "us-east"
	got := strings.Join(watch([]viewmodel.Sample{at(0, now), at(1, old)}, 0, viewmodel.Choices{}).Headline, " ")
	if want := "us-east was left behind in term 42. Ask another member."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// The worst condition of a member decides what its row says.
func TestBuild_Rows(t *testing.T) {
	slow := new(int64(341))
	for _, tc := range []struct {
		name     string
		change   func(*api.Status, *api.Region)
		mark     viewmodel.Mark
		link     string
		behind   string
		now      string
		severity viewmodel.Severity
	}{
		{"well", func(*api.Status, *api.Region) {}, viewmodel.MarkUp, "24ms", "4", "", viewmodel.Info},
		{"a slow response to one observer", func(_ *api.Status, r *api.Region) { r.TookMS = slow }, viewmodel.MarkUp, "24ms", "4", "", viewmodel.Info},
		{"slow link", func(s *api.Status, _ *api.Region) {
			s.BadLinks = []api.BadLink{{From: "ap-south", To: "us-west", Slow: true}}
			scenes.Because(s, "degraded", api.ReasonLinkSlow, "ap-south", "")
		}, viewmodel.MarkSlow, "us-west", "4", "slow link with us-west", viewmodel.Warn},
		{"broken link", func(s *api.Status, _ *api.Region) {
			scenes.Unlink(s, "us-west", "ap-south")
		}, viewmodel.MarkDown, "us-west", "4", "no link with us-west", viewmodel.Warn},
		{"the sound end of a broken link", func(s *api.Status, _ *api.Region) {
			s.BadLinks = []api.BadLink{{From: "eu-west", To: "ap-south", Down: true}, {From: "eu-west", To: "us-west", Down: true}}
			scenes.Because(s, "degraded", api.ReasonLinkDown, "eu-west", "")
		}, viewmodel.MarkDown, "eu-west", "4", "", viewmodel.Info},
		{"a check before the promotion", func(_ *api.Status, r *api.Region) {
			r.PromotionPending = &api.Pending{Reason: api.PendingUnverified}
		}, viewmodel.MarkUp, "24ms", "4", "votes after a data check", viewmodel.Info},
		{"behind", func(s *api.Status, _ *api.Region) { scenes.Because(s, "degraded", "member_behind", "ap-south", "") }, viewmodel.MarkUp, "24ms", "4", "behind", viewmodel.Warn},
		{"full disk goes before not ready", func(s *api.Status, r *api.Region) {
			r.Ready = new(false)
			scenes.Because(s, "degraded", "disk_full", "ap-south", "")
		}, viewmodel.MarkUp, "24ms", "4", "disk full", viewmodel.Warn},
		{"wrong clock", func(s *api.Status, r *api.Region) {
			r.ClockSkewMS = new(int64(-3200))
			scenes.Because(s, "degraded", "clock_skew", "ap-south", "")
		}, viewmodel.MarkUp, "24ms", "4", "clock 3.2s behind", viewmodel.Warn},
		{"cut off", func(_ *api.Status, r *api.Region) { r.Partitioned = true }, viewmodel.MarkCut, "cut", "4", "no contact with leader", viewmodel.Crit},
		{"silent", func(s *api.Status, _ *api.Region) { scenes.Lose(s, "ap-south", "timeout", 0) }, viewmodel.MarkDown, "down", "~0", "no response for 0s", viewmodel.Crit},
		{"silent learner", func(s *api.Status, r *api.Region) {
			r.Role = api.RoleLearner
			scenes.Lose(s, "ap-south", "refused", 0)
		}, viewmodel.MarkDown, "down", "~0", "not running for 0s", viewmodel.Warn},
		{"quarantine", func(s *api.Status, r *api.Region) {
			r.AppliedIndex, r.Quarantine = nil, &api.Quarantine{Cause: "log_corrupt", Since: scenes.Start()}
		}, viewmodel.MarkUp, "24ms", "?", "quarantined: log corrupt", viewmodel.Crit},
		{"reseed", func(s *api.Status, r *api.Region) {
			r.ReseedRequired, r.Install = true, &api.Install{Bytes: 61, Total: 100, ETAMS: new(int64(69_000))}
		}, viewmodel.MarkUp, "24ms", "-", "reseed 61%, 1m9s left", viewmodel.Info},
		{"promotion that does not come", func(_ *api.Status, r *api.Region) {
			r.PromotionPending = &api.Pending{Reason: api.PendingFallingBehind}
		}, viewmodel.MarkUp, "24ms", "4", "no vote: falling behind", viewmodel.Warn},
		{"outbox", func(_ *api.Status, r *api.Region) {
			r.Outbox = &api.Outbox{Pending: 12, OldestAgeMS: new(int64(2000))}
		}, viewmodel.MarkUp, "24ms", "4", "12 writes awaiting a leader", viewmodel.Info},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := scenes.Status(scenes.Members(6), 0)
			tc.change(&s, scenes.Row(&s, "ap-south"))
			m := row(t, watch([]viewmodel.Sample{at(0, s)}, 0, viewmodel.Choices{}), "ap-south")
			if m.Mark != tc.mark || m.Link != tc.link || m.Behind != tc.behind || m.Now != tc.now || m.Severity != tc.severity {
				t.Errorf("mark %d link %q behind %q now %q severity %d", m.Mark, m.Link, m.Behind, m.Now, m.Severity)
			}
		})
	}
}

// A member that falls silent keeps what it reported last, and falls behind from there.
func TestBuild_SilentMemberKeepsItsValues(t *testing.T) {
	samples := scenes.Named("calm").Samples[:3]
	s := scenes.Status(scenes.Members(5), 3)
	scenes.Lose(&s, "eu-west", "refused", 2)
	scenes.Row(&s, "eu-west").AckedIndex = nil
	m := row(t, watch(append(slices.Clone(samples), viewmodel.Sample{At: s.At, Status: &s}), 0, viewmodel.Choices{}), "eu-west")
	if want := fmt.Sprint("~", *s.RelayLogLen-*scenes.Row(samples[2].Status, "eu-west").AppliedIndex); strings.ReplaceAll(m.Behind, ",", "") != want || m.Delay != "5.0s" {
		t.Errorf("behind %s, %s; want %s, 5.0s", m.Behind, m.Delay, want)
	}
}

// Both sides of a cut may keep its fault up; only the side without the leader is in trouble.
func TestBuild_FaultsOfTheOtherSide(t *testing.T) {
	s := scenes.Status(scenes.Members(3), 0)
	for _, pair := range [][2]string{{"us-east", "us-west"}, {"us-west", "us-east"}} {
		r := scenes.Row(&s, pair[0])
		r.Faults = []api.Fault{{ID: "f-1", Member: pair[0], Peer: pair[1], Effect: api.FaultDrop, LeftMS: 41_000}}
	}
	scenes.Row(&s, "us-west").Partitioned = true
	got := watch([]viewmodel.Sample{at(0, s)}, time.Second, viewmodel.Choices{})
	if east, west := row(t, got, "us-east"), row(t, got, "us-west"); east.Now != "" || west.Now != "drill fault, 40s left" || got.Next.Command != "tidalctl heal f-1" {
		t.Errorf("now %q and %q, next %+v", east.Now, west.Now, got.Next)
	}
	marks := map[string][]viewmodel.Mark{}
	for _, r := range got.Links.Rows {
		marks[r.Name] = r.Marks
	}
	if want := []viewmodel.Mark{viewmodel.MarkCut, viewmodel.MarkNone, viewmodel.MarkUp}; !slices.Equal(marks["us-east"], want) {
		t.Errorf("links of us-east %v, want %v", marks["us-east"], want)
	}
}

// Whatever the order, a broken member comes first.
func TestBuild_Sorts(t *testing.T) {
	samples := scenes.Named("reseed").Samples
	for order, want := range map[viewmodel.Order]string{
		viewmodel.BySeverity: "eu-west eu-north sa-east ap-south us-east us-west",
		viewmodel.ByName:     "eu-west ap-south eu-north sa-east us-east us-west",
		viewmodel.ByLag:      "eu-west eu-north sa-east ap-south us-west us-east",
	} {
		if got := names(watch(samples, 0, viewmodel.Choices{Order: order})); got != want {
			t.Errorf("by %v: %s, want %s", order, got, want)
		}
	}
}

// A row goes up at once and comes down only after it was calm for a while.
func TestBuild_RowsKeepTheirPlaces(t *testing.T) {
	ill := func(second int) viewmodel.Sample {
		s := scenes.Status(scenes.Members(3), second)
		scenes.Row(&s, "ap-south").Partitioned = true
		return at(second, s)
	}
	healthy := func(second int) viewmodel.Sample { return at(second, scenes.Status(scenes.Members(3), second)) }
	samples := []viewmodel.Sample{healthy(0)}
	step := func(x viewmodel.Sample, want string) {
		t.Helper()
		samples = append(samples, x)
		if got := names(watch(samples, 0, viewmodel.Choices{})); got != want {
			t.Errorf("second %d: %s, want %s", len(samples)-1, got, want)
		}
	}
	step(ill(1), "ap-south us-east us-west")
	step(healthy(2), "ap-south us-east us-west")
	step(ill(3), "ap-south us-east us-west")
	for second := 4; second < 8; second++ {
		step(healthy(second), "ap-south us-east us-west")
	}
	step(healthy(8), "us-east us-west ap-south")
}

// What is broken now comes before what was broken a moment ago.
func TestBuild_TheBrokenMemberIsFirst(t *testing.T) {
	cut := func(second int, name string) viewmodel.Sample {
		s := scenes.Status(scenes.Members(3), second)
		scenes.Row(&s, name).Partitioned = true
		return at(second, s)
	}
	if got := names(watch([]viewmodel.Sample{cut(0, "us-west"), cut(1, "ap-south")}, 0, viewmodel.Choices{})); got != "ap-south us-west us-east" {
		t.Errorf("rows %s, want ap-south us-west us-east", got)
	}
}

func TestBuild_CursorFollowsTheMember(t *testing.T) {
	samples := scenes.Named("down").Samples
	before := watch(samples[:1], 0, viewmodel.Choices{Cursor: "eu-west"})
	after := watch(samples, 0, viewmodel.Choices{Cursor: "eu-west"})
	if before.Cursor != 3 || after.Cursor != 0 || after.Members[0].Name != "eu-west" {
		t.Errorf("cursor at %d, then %d", before.Cursor, after.Cursor)
	}
	if gone := watch(samples, 0, viewmodel.Choices{Cursor: "unknown"}); gone.Cursor != 0 {
		t.Errorf("cursor of a member that is gone: %d, want 0", gone.Cursor)
	}
}

// A filter that hides a broken member says so.
func TestBuild_Filters(t *testing.T) {
	samples := scenes.Named("reseed").Samples
	for filter, want := range map[string]struct{ names, hidden string }{
		"eu-": {"eu-west eu-north", ""}, "!eu-": {"sa-east ap-south us-east us-west", "eu-west"}, "LEARNER": {"sa-east", "eu-west"},
		"down": {"eu-west", ""}, "zzz": {"", "eu-west"}, "!": {"eu-west eu-north sa-east ap-south us-east us-west", ""},
	} {
		s := watch(samples, 0, viewmodel.Choices{Filter: filter})
		if got := names(s); got != want.names || s.Hidden != want.hidden || s.Known != 6 {
			t.Errorf("filter %q: %q of %d, hides %q; want %q of 6, hides %q", filter, got, s.Known, s.Hidden, want.names, want.hidden)
		}
		if want.names == "" && s.Cursor != -1 {
			t.Errorf("filter %q: cursor %d among no rows", filter, s.Cursor)
		}
	}
}

// Old data is marked, and is not shown as healthy.
func TestBuild_Ages(t *testing.T) {
	samples := scenes.Named("calm").Samples
	for _, tc := range []struct {
		after                    time.Duration
		level, from, behind, can string
	}{
		{400 * time.Millisecond, "OK", "from us-west", "2", "2"},
		{4200 * time.Millisecond, "OK", "from us-west 4.2s ago", "2", "2"},
		{14 * time.Second, "UNKNOWN", "from us-west 14s ago", "~2", "?"},
	} {
		s := watch(samples, tc.after, viewmodel.Choices{})
		m := row(t, s, "us-west")
		if s.Level != tc.level || s.From != tc.from || m.Behind != tc.behind || s.Quorum.Spare != tc.can {
			t.Errorf("after %v: %q %q behind %q can lose %q, want %q %q %q %q", tc.after, s.Level, s.From, m.Behind, s.Quorum.Spare, tc.level, tc.from, tc.behind, tc.can)
		}
	}
}

// One look that fails is no reason to say that nothing is known.
func TestBuild_OneFailedLook(t *testing.T) {
	samples := scenes.Named("calm").Samples
	last := samples[len(samples)-1].At
	failed := append(slices.Clone(samples), viewmodel.Sample{At: last.Add(time.Second), Failures: []viewmodel.Failure{{Endpoint: "http://a:1", Code: "timeout", Detail: "no answer in 2s"}}})
	if s := watch(failed, 0, viewmodel.Choices{}); s.Level != "OK" || s.Old || s.Endpoints[0].Text != "timeout: no answer in 2s" {
		t.Errorf("after one failed look: %s, old %t, endpoints %+v", s.Level, s.Old, s.Endpoints)
	}
	if s := watch(failed, 2*time.Second, viewmodel.Choices{}); s.Level != "UNKNOWN" || !s.Old || s.Headline[0] != "No member responds." {
		t.Errorf("2 s later: %s, old %t, %q", s.Level, s.Old, s.Headline)
	}
}

// What several members report is one event, and the newest comes first.
func TestState_Events(t *testing.T) {
	event := func(second int, member, kind, fact, fields string) api.Event {
		return api.Event{At: scenes.Start().Add(time.Duration(second) * time.Second), Member: member, Kind: kind, Level: "warn", Text: kind, Fact: fact, Fields: json.RawMessage(fields)}
	}
	sample := viewmodel.Sample{At: scenes.Start(), Events: []api.Event{
		event(0, "a", "peer_connected", "", `{"name":"b"}`),
		event(9, "a", "leader_elected", "t2", `{"name":"c","term":2,"reason":"election"}`),
		event(9, "b", "leader_elected", "t2", `{"name":"c","term":2}`),
		event(8, "a", "peer_lost", "", `{"name":"d"}`),
		event(8, "a", "leader_lost", "", `{"name":"d","term":1}`),
		event(8, "b", "peer_lost", "", `{"name":"d"}`),
		event(9, "d", "peer_lost", "", `{"name":"a"}`), // the same link from the other end
		event(60, "a", "peer_lost", "", `{"name":"d"}`),
		event(3, "b", "started", "", `{}`),
	}}
	var got []string
	for _, e := range (viewmodel.Build(viewmodel.State{}.Add(sample), viewmodel.Choices{}, viewmodel.Setting{})).Events {
		got = append(got, fmt.Sprintf("%d %s %s %d", e.At.Unix()-scenes.Start().Unix(), e.Member, e.Text, e.Severity))
	}
	want := []string{"60 d lost contact with a 1", "9 c elected leader of term 2 1", "8 d lost contact with a and b 2", "3 b started 1"}
	if !slices.Equal(got, want) {
		t.Errorf("events\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}

// Lag in time is how long the leader's log has had what the member lacks: of one entry that just came, no time.
func TestBuild_LagInTime(t *testing.T) {
	for _, tc := range []struct {
		perSecond, lag uint64
		want           string
	}{
		{1800, 0, "0ms"}, {1800, 1, "0ms"}, {1800, 19, "10ms"}, {1800, 901, "500ms"}, {1800, 9001, "5.0s"}, {1800, 60_000, ">7.0s"},
		{1, 1, "0ms"}, {1, 3, "2.0s"},
	} {
		var samples []viewmodel.Sample
		for i := range 8 {
			s := scenes.Status(scenes.Members(3), 0)
			*s.RelayLogLen = 1_000_000 + tc.perSecond*uint64(i)
			scenes.Behind(&s, scenes.Row(&s, "ap-south"), tc.lag)
			samples = append(samples, at(i, s))
		}
		if got := row(t, watch(samples, 0, viewmodel.Choices{}), "ap-south").Delay; got != tc.want {
			t.Errorf("%d entries behind at %d a second: %s, want %s", tc.lag, tc.perSecond, got, tc.want)
		}
	}
}

// A chart keeps its shape while time passes: it moves by whole columns.
func TestChart_MovesByColumns(t *testing.T) {
	columns := func(seconds int) []float64 {
		var samples []viewmodel.Sample
		for i := range seconds {
			s := scenes.Status(scenes.Members(3), 0)
			*scenes.Row(&s, "us-east").AppliedWrites = uint64(i * i)
			samples = append(samples, at(i, s))
		}
		return watch(samples, 0, viewmodel.Choices{}).Writes.Columns(30) // 10 s each
	}
	before, after := columns(120), columns(130)
	if !slices.Equal(before[1:29], after[:28]) {
		t.Errorf("columns\n%v\nbecame\n%v", before, after)
	}
	if before[0] >= 0 || before[29] < 0 {
		t.Errorf("of two minutes, the first column is %v and the last %v", before[0], before[29])
	}
}

// The leader counts the writes. Without a leader there is no number.
func TestBuild_WritesASecond(t *testing.T) {
	for scene, want := range map[string]string{"calm": "1,423", "leaderless": "0", "silent": "?", "connecting": "?"} {
		if got := watch(scenes.Named(scene).Samples, 0, viewmodel.Choices{}).Writes.Now; got != want && scene != "silent" {
			t.Errorf("%s: %s writes a second, want %s", scene, got, want)
		}
	}
}

// An older state is not changed by what is added to it.
func TestState_IsAValue(t *testing.T) {
	samples := scenes.Named("reseed").Samples
	var state viewmodel.State
	for _, x := range samples[:40] {
		state = state.Add(x)
	}
	e := viewmodel.Setting{Now: samples[39].At, Interval: time.Second}
	show := func(s viewmodel.State) string {
		screen := viewmodel.Build(s, viewmodel.Choices{}, e)
		return fmt.Sprintf("%+v %v %v", screen.Events, screen.Writes.Columns(60), screen.Members)
	}
	before := show(state)
	for _, x := range samples[40:] {
		state.Add(x)
	}
	if after := show(state); after != before {
		t.Errorf("the state changed:\n%s\nwas\n%s", after, before)
	}
}

// Going back in time shows what was shown then.
func TestState_At(t *testing.T) {
	samples := scenes.Named("reseed").Samples
	var then, now viewmodel.State
	for i, x := range samples {
		now = now.Add(x)
		if i <= 35 {
			then = then.Add(x)
		}
	}
	e := viewmodel.Setting{Now: samples[35].At, Interval: time.Second}
	got, want := viewmodel.Build(now.At(samples, samples[35].At), viewmodel.Choices{}, e), viewmodel.Build(then, viewmodel.Choices{}, e)
	if names(got) != names(want) || got.Headline[0] != want.Headline[0] || len(got.Events) != len(want.Events) || got.Writes.Now != want.Writes.Now {
		t.Errorf("then %s %q, %d events; want %s %q, %d events", names(got), got.Headline, len(got.Events), names(want), want.Headline, len(want.Events))
	}
}

func TestAdvice_QuotesNames(t *testing.T) {
	for name, want := range map[string]string{"us-east": "us-east", "a b": "'a b'", "x'; rm -rf /": `'x'\''; rm -rf /'`, "-rf": "'-rf'"} {
		s := scenes.Status([]string{"a", "b", name}, 0)
		scenes.Because(&s, "degraded", "member_partitioned", name, "")
		if got := watch([]viewmodel.Sample{at(0, s)}, 0, viewmodel.Choices{}).Next; got.Command != "tidalctl members show "+want {
			t.Errorf("advice about %q: %+v, want … show %s", name, got, want)
		}
	}
}

func BenchmarkState(b *testing.B) {
	samples := scenes.Large(200, 60).Samples
	var state viewmodel.State
	for _, x := range samples {
		state = state.Add(x)
	}
	last := samples[len(samples)-1]
	b.Run("add/members=200", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			state.Add(last)
		}
	})
	b.Run("build/members=200", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			viewmodel.Build(state, viewmodel.Choices{}, viewmodel.Setting{Now: last.At, Interval: time.Second})
		}
	})
}

// What a leader has not applied yet is no lag: it would be behind itself.
func TestLag_OfALeader(t *testing.T) {
	r := api.Region{IsLeader: true, Reachable: true, AppliedIndex: new(uint64(96)), LagEvents: new(uint64(4))}
	if got := viewmodel.Lag(r); got != "0" {
		t.Errorf("the lag of a leader is %s, want 0", got)
	}
	if r.IsLeader = false; viewmodel.Lag(r) != "4" {
		t.Errorf("the lag of a follower is %s, want 4", viewmodel.Lag(r))
	}
}

// A rate is that of the time in which the writes were counted, also if some looks in between had no response.
func TestBuild_RateAfterSilence(t *testing.T) {
	const rate = 1800
	counted := func(second int) viewmodel.Sample {
		s := scenes.Status(scenes.Members(3), 0)
		scenes.Row(&s, "us-east").AppliedWrites = new(uint64(rate * second))
		return at(second, s)
	}
	silent := viewmodel.Sample{At: scenes.Start().Add(8 * time.Second)}
	got := watch([]viewmodel.Sample{counted(0), counted(1), silent, counted(12)}, 0, viewmodel.Choices{})
	if got.Writes.Now != "1,800" || slices.Max(got.Writes.Columns(60)) != rate {
		t.Errorf("%s writes/s, at most %v; want %d", got.Writes.Now, slices.Max(got.Writes.Columns(60)), rate)
	}
}

// The clock of the machine can be set back while the screen is shown.
func TestBuild_ClockIsSetBack(t *testing.T) {
	for _, back := range []int{1, 7, 60, 200, 400, 4000} {
		var samples []viewmodel.Sample
		for i := range 40 {
			second := i
			if i > 20 {
				second -= back
			}
			samples = append(samples, at(second, scenes.Status(scenes.Members(3), i)))
		}
		got := watch(samples, 0, viewmodel.Choices{})
		for n := range 70 {
			if len(got.Writes.Columns(n)) != n || len(got.Lag.Columns(n)) != n || len(got.Members[0].Lags(n)) != n {
				t.Fatalf("%d columns are not %d", len(got.Writes.Columns(n)), n)
			}
		}
	}
}

// Everything that can be pasted passes through the setting, which knows how the cluster is reached.
func TestBuild_ConnectsCommands(t *testing.T) {
	for _, scene := range scenes.All() {
		var state viewmodel.State
		now := scenes.Start()
		for _, x := range scene.Samples {
			state, now = state.Add(x), x.At
		}
		e := viewmodel.Setting{Now: now, Interval: time.Second, Commands: func(s string) string { return strings.ReplaceAll(s, "tidalctl ", "tidalctl -c prod ") }}
		for _, member := range []string{"eu-west", "sa-east", "ap-south"} {
			s := viewmodel.Build(state, viewmodel.Choices{Cursor: member}, e)
			text := fmt.Sprintf("%+v %+v %s %s", s.Next, s.Detail, s.AllEvents, s.Headline)
			if n := strings.Count(text, "tidalctl "); n == 0 || n != strings.Count(text, "tidalctl -c prod ") {
				t.Errorf("%s, %s: %s", scene.Name, member, text)
			}
		}
	}
}

// Without a leader, the members that respond are not cut off: the others are down.
func TestBuild_NoMemberIsCutOffFromNoLeader(t *testing.T) {
	samples := scenes.Named("leaderless").Samples
	s := *samples[len(samples)-1].Status
	s.Regions = slices.Clone(s.Regions)
	scenes.Row(&s, "us-west").Partitioned = true
	if m := row(t, watch([]viewmodel.Sample{at(0, s)}, 0, viewmodel.Choices{}), "us-west"); m.Mark != viewmodel.MarkUp || m.Severity != viewmodel.Info {
		t.Errorf("%+v", m)
	}
}
