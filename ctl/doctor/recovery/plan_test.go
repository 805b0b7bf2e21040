package recovery

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// lostCluster is the view that member id has of a cluster of n voters called a, b, …
func lostCluster(n, id int, term, index uint64) api.RecoverView {
	v := api.RecoverView{
		ClusterID: "c", Group: "0", Running: true, Term: term, Last: api.EntryRef{Term: term, Index: index},
		CommitIndex: index - 2, AppliedIndex: index - 2, History: "0", Roster: api.Roster{Version: 4},
	}
	for i := 1; i <= n; i++ {
		m := api.Member{ID: string(rune('0' + i)), Name: string(rune('a' + i - 1)), Incarnation: "i" + string(rune('0'+i)), Role: api.RoleVoter, HTTPAddr: "h", GRPCAddr: "g"}
		v.Roster.Members = append(v.Roster.Members, m)
		if i == id {
			v.ID, v.Name, v.Incarnation = m.ID, m.Name, m.Incarnation
		}
	}
	return v
}

func TestPlan_Refuses(t *testing.T) {
	t.Parallel()
	change := func(v api.RecoverView, f func(*api.RecoverView)) api.RecoverView {
		f(&v)
		return v
	}
	for _, tc := range []struct {
		name  string
		views []api.RecoverView
		says  string
	}{
		{"no members", nil, "no member responds"},
		{"a majority", []api.RecoverView{lostCluster(3, 1, 5, 9), lostCluster(3, 2, 5, 9)}, "2 of 3 voters are available, which is a majority"},
		{"a leader", []api.RecoverView{change(lostCluster(3, 1, 5, 9), func(v *api.RecoverView) { v.Leader = new("b") })}, "a is in contact with the leader b"},
		{"two clusters", []api.RecoverView{lostCluster(4, 1, 5, 9), change(lostCluster(4, 2, 5, 9), func(v *api.RecoverView) { v.ClusterID = "d" })}, "b belongs to cluster d, and a to cluster c"},
		{"two disks of one member", []api.RecoverView{lostCluster(4, 1, 5, 9), change(lostCluster(4, 1, 5, 9), func(v *api.RecoverView) { v.Incarnation = "other" })}, "there are two disks"},
		{"two histories", []api.RecoverView{
			change(lostCluster(5, 1, 5, 9), func(v *api.RecoverView) { v.History = "1.00000000000000aa" }),
			change(lostCluster(5, 2, 5, 9), func(v *api.RecoverView) { v.History = "1.00000000000000bb" }),
		}, "recovered separately"},
		{"removed", []api.RecoverView{change(lostCluster(3, 1, 5, 9), func(v *api.RecoverView) { v.Roster.Members = v.Roster.Members[1:] })}, "was removed from the cluster"},
	} {
		_, err := Plan(tc.views, 7, time.Time{})
		if err == nil || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: Plan = %v, want %q", tc.name, err, tc.says)
		}
	}
}

func TestPlan_ChoosesTheLastLog(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		views   []api.RecoverView
		best    string
		keeps   string
		givesUp string
	}{
		{"one of three", []api.RecoverView{lostCluster(3, 2, 5, 9)}, "b", "", "a, c"},
		{"the later term before the longer log", []api.RecoverView{lostCluster(5, 1, 5, 90), lostCluster(5, 2, 6, 20)}, "b", "", "a, c, d, e"},
		{"the longer log of one term", []api.RecoverView{lostCluster(4, 4, 5, 10), lostCluster(4, 3, 5, 9)}, "d", "c", "a, b"},
		{"all survivors are quarantined", []api.RecoverView{quarantined(lostCluster(3, 1, 5, 7), "amnesia"), quarantined(lostCluster(3, 2, 5, 9), "committed_missing")}, "b", "", "a, c"},
		{"a quarantined member has the longer log", []api.RecoverView{lostCluster(4, 1, 5, 7), quarantined(lostCluster(4, 2, 5, 9), "amnesia")}, "b", "a", "c, d"},
		{"it has the same log", []api.RecoverView{lostCluster(4, 2, 5, 9), quarantined(lostCluster(4, 1, 5, 9), "amnesia")}, "b", "", "a, c, d"},
		{"its state may be wrong", []api.RecoverView{lostCluster(4, 2, 5, 9), quarantined(lostCluster(4, 1, 5, 20), "divergent")}, "b", "", "a, c, d"},
		{"the only member", []api.RecoverView{quarantined(lostCluster(1, 1, 5, 9), "amnesia")}, "a", "", ""},
	} {
		p, err := Plan(tc.views, 7, time.Time{})
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		if p.Survivor.Name != tc.best || namesOf(p.Keeps) != tc.keeps || namesOf(p.GivesUp) != tc.givesUp {
			t.Errorf("%s: survivor %s, keeps %s, gives up %s, want %s, %s and %s", tc.name, p.Survivor.Name, namesOf(p.Keeps), namesOf(p.GivesUp), tc.best, tc.keeps, tc.givesUp)
		}
		if p.History != "1.0000000000000007" || p.HistoryWas != "0" || p.AboveTerm < p.Term || len(p.MayLose) != 2 {
			t.Errorf("%s: %+v", tc.name, p)
		}
	}
}

func quarantined(v api.RecoverView, cause string) api.RecoverView {
	v.Quarantine = &api.Quarantine{Cause: cause, Detail: "what was found", Votes: cause == "divergent"}
	return v
}

// The plan names the quarantine that it ends, and what it means for the data.
func TestPlan_SaysWhatAQuarantineMeans(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]string{
		"amnesia":   "Entries from after the copy of its disk was made may be missing, including acknowledged ones: a is quarantined (amnesia: what was found).",
		"assertion": "Any data on a may be wrong: it is quarantined (assertion: what was found).",
	} {
		p, err := Plan([]api.RecoverView{quarantined(lostCluster(3, 1, 5, 9), cause)}, 7, time.Time{})
		if err != nil || p.Quarantine != cause || !slices.Contains(p.MayLose, want) {
			t.Errorf("plan for quarantine %q, may lose %q, %v, want %q", p.Quarantine, p.MayLose, err, want)
		}
	}
}

// A member that was asked and inspected counts once, and by what it said itself.
func TestPlan_PrefersTheRunningMember(t *testing.T) {
	t.Parallel()
	file := lostCluster(3, 1, 5, 7)
	file.Running = false
	p, err := Plan([]api.RecoverView{file, lostCluster(3, 1, 5, 9)}, 7, time.Time{})
	if err != nil || p.Last.Index != 9 {
		t.Errorf("Plan = %+v, %v, want the log that ends at index 9", p.Last, err)
	}
}

func namesOf(members []api.RecoverMember) string {
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	return strings.Join(names, ", ")
}

func TestPlan_NamesTheShardsThatAreLost(t *testing.T) {
	t.Parallel()
	views := []api.RecoverView{lostCluster(5, 1, 5, 10), lostCluster(5, 2, 5, 9), quarantined(lostCluster(5, 3, 5, 8), "amnesia")}
	for i := range views {
		views[i].Shards, views[i].Copies = 4, []int{i + 1}
	}
	if p, err := Plan(views, 7, time.Time{}); err != nil || !strings.HasPrefix(p.MayLose[0], "The items in 2 of 4 shards (3, 4)") {
		t.Errorf("%q, %v", p.MayLose, err)
	}
	// The log of the survivor counts, and that of a member that is given up does not.
	views[0].InLog, views[2].InLog = []int{1, 3}, []int{4}
	p, err := Plan(views, 7, time.Time{})
	if err != nil || !slices.Equal(p.ShardsFromLog, []int{3}) || !slices.Equal(p.ShardsToReset, []int{4}) || !strings.HasPrefix(p.MayLose[0], "The items in 1 of 4 shards (4)") {
		t.Errorf("from the log: %v, to reset: %v, %q, %v", p.ShardsFromLog, p.ShardsToReset, p.MayLose, err)
	}
	views[1].Copies = []int{2, 3, 4}
	if p, err := Plan(views, 7, time.Time{}); err != nil || strings.Contains(p.MayLose[0], "shard") {
		t.Errorf("with a copy of each shard: %q, %v", p.MayLose, err)
	}
}

func TestPlan_SaysWhichShardsDependOnADamagedLog(t *testing.T) {
	t.Parallel()
	views := []api.RecoverView{quarantined(lostCluster(5, 1, 5, 10), "amnesia"), lostCluster(5, 2, 5, 9)}
	for i := range views {
		views[i].Shards, views[i].Copies = 2, []int{i + 1}
	}
	if p, err := Plan(views, 7, time.Time{}); err != nil || !strings.Contains(strings.Join(p.MayLose, " "), "assigned 1 of 2 shards (1)") {
		t.Errorf("%q, %v", p.MayLose, err)
	}
}

// Of three voters and two non-voters, d and e, the voter c and the non-voters are left. They are no majority.
func TestPlan_NonVoters(t *testing.T) {
	t.Parallel()
	view := func(id int, index, commit uint64) api.RecoverView {
		v := lostCluster(5, id, 5, index)
		v.Roster.Members[3].Role, v.Roster.Members[4].Role, v.CommitIndex = api.RoleNonVoter, api.RoleNonVoter, commit
		return v
	}
	for want, views := range map[string][]api.RecoverView{
		"c": {view(3, 9, 7), view(4, 9, 9), view(5, 8, 8)},
		"d": {view(3, 9, 7), view(4, 10, 9), view(5, 8, 8)},
	} {
		p, err := Plan(views, 7, time.Time{})
		if err != nil || p.Survivor.Name != want || len(p.Keeps) != 2 || strings.Contains(p.Survivor.Why, "becomes a voter") != (want == "d") {
			t.Errorf("the survivor is %+v and %d members stay (%v), want %s and 2", p.Survivor, len(p.Keeps), err, want)
		}
	}
}

func TestMayLose_CountsOneInTheSingular(t *testing.T) {
	t.Parallel()
	v := api.RecoverView{Name: "edge", Last: api.EntryRef{Index: 9}, CommitIndex: 8, LeaderLast: new(uint64(10))}
	said := strings.Join(mayLose(v, 1), "\n")
	for _, want := range []string{"Writes after index 8, if the only voter acknowledged them", "At least 1 entry,", "The entry after index 8"} {
		if !strings.Contains(said, want) {
			t.Errorf("no %q in\n%s", want, said)
		}
	}
}
