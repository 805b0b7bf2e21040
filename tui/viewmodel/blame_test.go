package viewmodel_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestStory_ShowsEveryStepOfARollingRestart(t *testing.T) {
	var script strings.Builder
	var want []string
	for i, member := range slices.Repeat([]string{"a", "b", "c"}, 5) {
		fmt.Fprintf(&script, "%d d peer_stopping {\"name\":%q,\"boot\":%d}\n", 3*i, member, i+1)
		fmt.Fprintf(&script, "%d.5 %s started {\"version\":1}\n", 3*i, member)
		want = append(want, fmt.Sprintf("%d %s: was shut down", 3*i, member), fmt.Sprintf("%d %s: started, version 1", 3*i, member))
	}

	if got := tell(night(t, script.String()), nil); !slices.Equal(got, want) {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}

func TestStory_DoesNotMergeAcrossOmittedLines(t *testing.T) {
	events := append(flapping(t, 21), night(t, "59 c started {\"version\":1}\n63 d started {\"version\":1}")...)
	if got := tell(events, nil); !slices.Contains(got, "63 d: started, version 1") {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}

func TestStory_BlamesAnIsolatedLeaderRatherThanItsPeers(t *testing.T) {
	events := night(t, `
		0 a leader_lost {"name":"a","term":1,"own":true}
		1 b,c leader_elected {"name":"b","term":2}
		2 a trouble_begun {"name":"b","condition":"silent"}
		2 a trouble_begun {"name":"c","condition":"silent"}
		3 a outage_begun {"cause":"no_leader","duration_ms":3000}
		16 a outage_ended {"cause":"no_leader","duration_ms":16000}
		18 a trouble_ended {"name":"b","condition":"silent","duration_ms":18000}
		19 a trouble_ended {"name":"c","condition":"silent","duration_ms":19000}`)

	want := []string{"1 b: elected leader of term 2", "2 a: lost contact with b and c", "16 a: accepts writes again; it rejected writes for 16s"}
	if got := tell(events, nil); !slices.Equal(got, want) {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}

func TestStory_DoesNotAttributeAWholeIncidentToItsWorstProblem(t *testing.T) {
	events := night(t, `
		0 a trouble_begun {"name":"a","condition":"unsteady"}
		50 a trouble_begun {"name":"a","condition":"disk_full"}
		63 a trouble_ended {"name":"a","condition":"disk_full","duration_ms":60000}
		90 a trouble_begun {"name":"a","condition":"slow","stage":"sync"}
		92 a trouble_begun {"name":"a","condition":"stuck","stage":"sync"}
		99 a trouble_ended {"name":"a","condition":"stuck","stage":"sync","duration_ms":6000}`)

	got := tell(events, nil)
	if !slices.Contains(got, "63 a: has recovered; it had several problems within 1m0s") || !slices.Contains(got, "99 a: trouble_ended") {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}
