package recovery

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// withoutState returns v as its member reports it if the state is unreadable and the log records no roster.
func withoutState(v api.RecoverView) api.RecoverView {
	v = quarantined(v, "state_error")
	v.StateUnreadable = true
	v.Roster = api.Roster{}
	v.History = "0"
	return v
}

func TestPlanWithLog_ContinuesFromTheNewestLog(t *testing.T) {
	t.Parallel()
	newest := lostCluster(5, 2, 6, 20)
	for name, tc := range map[string]struct {
		source api.RecoverView
		keeps  string
	}{
		"unreadable":  {source: withoutState(newest)},
		"state_error": {source: quarantined(newest, "state_error")},
		"no_room":     {source: quarantined(newest, "no_room")},
		"assertion":   {source: quarantined(newest, "assertion")},
		"divergent":   {source: quarantined(newest, "divergent"), keeps: "b"},
	} {
		survivor := lostCluster(5, 1, 5, 9)
		views := []api.RecoverView{tc.source, survivor}
		p, err := Plan(views, 7, time.Time{})
		if err != nil || p.Survivor.Name != "a" || len(NewerLogs(p, survivor, views)) != 1 {
			t.Fatalf("%s: %+v, %v", name, p, err)
		}

		p, err = PlanWithLog(views, tc.source, api.RecoverLog{After: survivor.Last, Last: newest.Last}, 7, time.Time{})
		if err != nil || p.Last != survivor.Last || p.End() != newest.Last || p.AboveTerm != 6 || namesOf(p.Keeps) != tc.keeps {
			t.Fatalf("%s: %+v, %v", name, p, err)
		}
		if !strings.HasPrefix(p.MayLose[0], "Writes after index 18,") {
			t.Errorf("%s: %q", name, p.MayLose)
		}
	}
}

func TestPlanWithLog_RefusesAGap(t *testing.T) {
	t.Parallel()
	source := withoutState(lostCluster(3, 2, 5, 20))
	log := api.RecoverLog{After: api.EntryRef{Term: 5, Index: 12}, Last: source.Last}

	_, err := PlanWithLog([]api.RecoverView{lostCluster(3, 1, 5, 9), source}, source, log, 7, time.Time{})
	if err == nil || !strings.Contains(err.Error(), "no longer has the entries up to index 12") {
		t.Errorf("got %v", err)
	}
}

func TestPlan_NeedsAReadableState(t *testing.T) {
	t.Parallel()
	_, err := Plan([]api.RecoverView{withoutState(lostCluster(3, 2, 5, 20))}, 7, time.Time{})
	if err == nil || !strings.Contains(err.Error(), "restore a backup") {
		t.Errorf("got %v", err)
	}
}

func TestNewerLogs_IgnoresFormerHistories(t *testing.T) {
	t.Parallel()
	survivor := lostCluster(4, 1, 5, 9)
	survivor.History = "1.00000000000000aa"
	survivor.Roster.Tombstones = []api.Tombstone{{ID: "6"}}
	views := []api.RecoverView{
		survivor,
		withoutState(lostCluster(4, 2, 5, 20)),
		quarantined(lostCluster(6, 5, 8, 30), "divergent"),
		withoutState(lostCluster(6, 6, 8, 30)),
	}

	p, err := Plan(views, 7, time.Time{})
	newer := NewerLogs(p, survivor, views)
	if err != nil || len(newer) != 1 || newer[0].Name != "b" {
		t.Errorf("got %+v, %v, want b", newer, err)
	}
}

// A member of the last release reports no view if its state is unreadable.
func TestUnreadLogs(t *testing.T) {
	t.Parallel()
	status := func(id, cause, endsWith string) api.LocalStatus {
		return api.LocalStatus{ClusterID: "c", ID: id, Groups: []api.GroupStatus{{Quarantine: &api.Quarantine{Cause: cause, EndsWith: endsWith}}}}
	}
	statuses := []api.LocalStatus{
		status("2", "state_error", api.EndsWithReseed),
		status("3", "state_error", api.EndsWithReplacement),
		status("4", "log_corrupt", api.EndsWithReseed),
		status("5", "committed_missing", api.EndsWithReseed),
	}

	p, err := Plan([]api.RecoverView{lostCluster(5, 1, 5, 9)}, 7, time.Time{})
	if got := UnreadLogs(p, statuses); err != nil || !slices.Equal(got, []string{"b", "d"}) {
		t.Errorf("got %q, %v, want b and d", got, err)
	}
}

// A member with a corrupt log reports the end of its state as its last entry, so its log can be newer than the plan even if
// it is the survivor.
func TestPlanWithLog_UsesACorruptLog(t *testing.T) {
	t.Parallel()
	for survivorName, stateEnd := range map[string]uint64{"a": 4, "b": 12} {
		corrupt := quarantined(lostCluster(3, 2, 5, stateEnd), "log_corrupt")
		corrupt.LastIntact = &api.EntryRef{Term: 5, Index: 20}
		corrupt.LastWritten = corrupt.LastIntact
		views := []api.RecoverView{lostCluster(3, 1, 5, 9), corrupt}

		p, err := Plan(views, 7, time.Time{})
		if err != nil || p.Survivor.Name != survivorName || len(NewerLogs(p, views[0], views)) != 1 {
			t.Fatalf("survivor %s: %+v, %v", survivorName, p, err)
		}
		if lacks := Lacks(p, corrupt); !strings.Contains(lacks, "b's log ends at index 20") {
			t.Errorf("survivor %s: %q", survivorName, lacks)
		}

		if _, err := PlanWithLog(views, corrupt, api.RecoverLog{After: p.Last, Last: p.Last}, 7, time.Time{}); err == nil {
			t.Errorf("survivor %s: a log without entries was accepted", survivorName)
		}
		for end, wantMore := range map[uint64]bool{15: true, 20: false} {
			log := api.RecoverLog{After: p.Last, Last: api.EntryRef{Term: 5, Index: end}}
			withLog, err := PlanWithLog(views, corrupt, log, 7, time.Time{})
			if err != nil || withLog.End() != log.Last || HasMore(corrupt, withLog) != wantMore {
				t.Errorf("survivor %s, entries up to index %d: %+v, %v", survivorName, end, withLog, err)
			}
		}
	}
}

func TestHasMore_CountsUnreadableEntries(t *testing.T) {
	t.Parallel()
	entry := func(term, index uint64) *api.EntryRef { return &api.EntryRef{Term: term, Index: index} }
	corrupt := &api.Quarantine{Cause: "log_corrupt"}
	p := api.RecoverPlan{Last: *entry(5, 20)}

	for name, tc := range map[string]struct {
		view api.RecoverView
		want bool
	}{
		"the plan lacks the corrupt entry": {api.RecoverView{Term: 5, LastIntact: entry(5, 20), LastWritten: entry(5, 21), Quarantine: corrupt}, true},
		"the plan has the corrupt entry":   {api.RecoverView{Term: 5, LastIntact: entry(5, 19), LastWritten: entry(5, 20), Quarantine: corrupt}, false},
		"the state is ahead of the log":    {api.RecoverView{Term: 5, Last: *entry(5, 21), LastIntact: entry(5, 19), LastWritten: entry(5, 19)}, true},
		"an unknown end":                   {api.RecoverView{Term: 5, LastIntact: entry(5, 9), LogEndUnknown: true}, true},
		"an unknown end in an older term":  {api.RecoverView{Term: 4, LastIntact: entry(4, 9), LogEndUnknown: true}, false},
		"a member of the last release":     {api.RecoverView{Term: 5, Last: *entry(5, 9), Quarantine: corrupt}, true},
	} {
		if got := HasMore(tc.view, p); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
