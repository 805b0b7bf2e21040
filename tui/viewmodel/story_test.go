package viewmodel_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// night reads events from lines of the form "SECOND MEMBER,… KIND FIELDS".
func night(t testing.TB, script string) (events []api.Event) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		parts := strings.SplitN(strings.TrimSpace(line), " ", 4)
		second, err := strconv.ParseFloat(parts[0], 64)
		if err != nil || len(parts) < 4 || !json.Valid([]byte(parts[3])) {
			t.Fatalf("bad line %q", line)
		}

		for member := range strings.SplitSeq(parts[1], ",") {
			e := reported(int(second*1000), member, parts[2], parts[3])
			e.ID = fmt.Sprintf("1-%d", len(events)+1)
			events = append(events, e)
		}
	}
	return events
}

// outage returns the line for night with which members record an outage from one second to another.
func outage(members string, from, to int, fields string) string {
	start := scenes.Start().Add(time.Duration(from) * time.Second).Format(time.RFC3339Nano)
	return fmt.Sprintf("\n%d.5 %s cluster_outage {\"started_at\":%q,\"duration_ms\":%d,%s}", to, members, start, 1000*(to-from)+200, fields)
}

func tell(events []api.Event, st *api.Status) (lines []string) {
	for _, e := range viewmodel.Condense(viewmodel.Story(events, st, scenes.Start().Add(time.Hour))) {
		lines = append(lines, fmt.Sprintf("%d %s: %s", int(e.At.Sub(scenes.Start()).Seconds()), e.Member, e.Text))
	}
	return lines
}

func TestStory(t *testing.T) {
	const lonely = `
		0 c leader_lost {"name":"a","term":1}
		3 c outage_begun {"cause":"no_majority","away":["a","b"],"duration_ms":3000}`
	const withoutAB = `"cause":"no_majority","members":["a","b"]`
	stopped := func(members ...string) *api.Status {
		return &api.Status{Outage: &api.Outage{StartedAt: scenes.Start(), Cause: api.OutageNoMajority, Members: members}}
	}
	led := &api.Status{Leader: new("a"), At: scenes.Start().Add(time.Minute)}

	for name, tc := range map[string]struct {
		script string
		status *api.Status
		want   []string
	}{
		"a lost majority": {script: lonely + `
			49 a,b started {"boot":2,"version":"1"}
			50 c,a,b leader_elected {"name":"c","term":2}
			50.4 c outage_ended {"cause":"no_majority","duration_ms":50000}
			50.4 a,b outage_ended {"cause":"restart","duration_ms":1400,"at_most_ms":90000}` + outage("a,b,c", 0, 50, withoutAB),
			want: []string{
				"0 a: lost contact with c", "0 cluster: writes stopped: no quorum without a, b", "49 a, b: started, version 1",
				"50 c: elected leader of term 2", "50 cluster: writes resumed after 50s",
			},
		},
		"a long time without a leader, which no leader has measured": {script: `
			0 c leader_lost {"name":"a","term":1}
			49 a started {"boot":2,"version":"1"}
			50 c,a leader_elected {"name":"c","term":2}`,
			want: []string{"0 a: lost contact with c", "49 a: started, version 1", "50 c: elected leader of term 2"},
		},
		"a lost majority whose leader survives, and whose old heartbeats reach the others": {script: `
			0 a peer_lost {"name":"b"}
			0 a peer_lost {"name":"c"}
			1 a leader_lost {"name":"a","term":1,"own":true}
			4 a outage_begun {"cause":"no_majority","away":["b","c"],"duration_ms":3000}
			8 b,c started {"boot":2,"version":"1"}
			8.1 b,c leader_elected {"name":"a","term":1,"earlier":true}
			9 b,c leader_lost {"name":"a","term":1}
			9.1 c,a,b leader_elected {"name":"c","term":2}
			9.4 a outage_ended {"cause":"no_majority","duration_ms":8400}` + outage("a,b,c", 1, 9, `"cause":"no_majority","members":["b","c"]`),
			want: []string{
				"0 b, c: lost contact with a", "1 cluster: writes stopped: no quorum without b, c", "8 b, c: started, version 1",
				"9 c: elected leader of term 2", "9 cluster: writes resumed after 8s",
			},
		},
		"a follower that survives with the leader": {script: `
			0 a,e peer_lost {"name":"b"}
			0 a,e peer_lost {"name":"c"}
			0 a,e peer_lost {"name":"d"}
			1 a leader_lost {"name":"a","term":1,"own":true}
			2 e leader_lost {"name":"a","term":1}`,
			status: stopped("b", "c", "d"),
			want:   []string{"0 b, c, d: lost contact with a and e", "0 cluster: writes stopped: no quorum without b, c, d"},
		},
		"a non-voter that stays in touch with a leader whose followers are frozen": {script: `
			1 a leader_lost {"name":"a","term":1,"own":true}
			2.8 e leader_lost {"name":"a","term":1}
			2.9 a trouble_begun {"name":"b","condition":"silent"}
			2.9 a trouble_begun {"name":"c","condition":"silent"}`,
			status: stopped("b", "c"),
			want:   []string{"0 cluster: writes stopped: no quorum without b, c", "2 b, c: lost contact with a"},
		},
		"a member and its replacement, which are shut down in their first boots": {script: `
			0 a peer_stopping {"name":"c","id":"3","boot":1}
			20 a member_added {"name":"c","id":"4","replaces":"3"}
			30 a,b peer_stopping {"name":"c","id":"4","boot":1}
			30 c stopping {}`,
			want: []string{"0 c: was shut down", "20 c: was added as a learner, to replace c", "30 c: was shut down"},
		},
		"a rolling restart that includes a member whose own history is gone": {script: `
			0 a peer_stopping {"name":"b","boot":2}
			1 b started {"boot":3,"version":"1"}
			1.2 a peer_connected {"name":"b","duration_ms":1200}
			4 a,b peer_stopping {"name":"c","boot":2}
			6 a peer_connected {"name":"c","duration_ms":2000}
			6.1 b peer_connected {"name":"c","duration_ms":2100}`,
			want: []string{"0 b: was shut down", "1 b: started, version 1, after 1s away", "4 c: was shut down", "6 c: is back after 2s"},
		},
		"a transfer and a partitioned non-voter, without the histories of either leader": {script: `
			0 c leader_lost {"name":"a","term":2,"superseded":true}
			0 c,e leader_elected {"name":"b","term":3}
			4 e leader_lost {"name":"b","term":3}
			4.9 e peer_lost {"name":"b"}
			4.9 e peer_lost {"name":"a"}
			4.9 e peer_lost {"name":"c"}
			5 c peer_lost {"name":"e"}
			7 e outage_begun {"cause":"no_majority","duration_ms":3000}
			17.3 e peer_connected {"name":"b","duration_ms":15000}
			17.3 e leader_elected {"name":"b","term":3,"earlier":true}
			17.4 e peer_connected {"name":"a","duration_ms":15000}
			17.7 e outage_ended {"cause":"no_majority","duration_ms":13500}
			18.5 c peer_connected {"name":"e","duration_ms":16000}
			18.5 e peer_connected {"name":"c","duration_ms":16000}`,
			want: []string{
				"0 b: elected leader of term 3", "4 e: lost contact with 3 members", "17 e: reconnected to b after 15s",
				"17 e: accepts writes again; it rejected writes for 14s",
			},
		},
		"restarts in quick succession, without the member's own history": {script: `
			0 a,b peer_stopping {"name":"c","boot":1}
			1 a peer_connected {"name":"c","duration_ms":1000}
			1.1 b peer_connected {"name":"c","duration_ms":1100}
			5 a,b peer_stopping {"name":"c","boot":2}
			7 a peer_connected {"name":"c","duration_ms":2000}`,
			want: []string{"0 c: was shut down", "1 c: is back after 1s", "5 c: was shut down", "7 c: is back after 2s"},
		},
		"two members that return one after the other, without their own histories": {script: `
			12 c peer_connected {"name":"b","duration_ms":12000}
			12.1 e peer_connected {"name":"b","duration_ms":12000}
			17 c peer_connected {"name":"a","duration_ms":17000}
			17.1 e peer_connected {"name":"a","duration_ms":17000}`,
			want: []string{"12 b: reconnected to c after 12s", "17 a: reconnected to c after 17s"},
		},
		"a few restarts, which are all told": {script: `
			0 a started {"boot":1,"version":"1"}
			100 a started {"boot":1,"version":"2"}
			200 a started {"boot":1,"version":"3"}
			300 a started {"boot":1,"version":"4"}`,
			want: []string{"0 a: started, version 1", "100 a: started, version 2", "200 a: started, version 3", "300 a: started, version 4"},
		},
		"a majority that is still lost": {
			script: lonely, status: stopped("a", "b"),
			want: []string{"0 a: lost contact with c", "0 cluster: writes stopped: no quorum without a, b"},
		},
		"a member that is still cut off": {
			script: lonely, status: led,
			want: []string{"0 c: lost contact with a", "0 c: has no leader and is rejecting writes"},
		},
		"a member that was cut off": {script: lonely + `
			50 c leader_elected {"name":"a","term":1,"earlier":true}
			50 c outage_ended {"cause":"no_majority","duration_ms":50000}`,
			status: led,
			want:   []string{"0 c: lost contact with a", "50 c: accepts writes again; it rejected writes for 50s"},
		},
		"a member that returns during an election": {script: lonely + `
			49 b leader_lost {"name":"a","term":1}
			50 c outage_ended {"cause":"no_majority","duration_ms":50000}
			50 b,c leader_elected {"name":"b","term":2}`,
			want: []string{
				"0 c: lost contact with a", "49 a: lost contact with b", "50 b: elected leader of term 2",
				"50 c: accepts writes again; it rejected writes for 50s",
			},
		},
		"a member that was cut off before the majority was lost": {script: lonely + `
			30 b leader_lost {"name":"a","term":1}
			50 b,c leader_elected {"name":"b","term":2}
			50.4 c outage_ended {"cause":"no_majority","duration_ms":50000}` + outage("b,c", 30, 50, `"cause":""`),
			want: []string{
				"0 c: lost contact with a", "30 a: lost contact with b", "30 cluster: writes stopped",
				"50 b: elected leader of term 2", "50 cluster: writes resumed after 20s", "50 c: accepts writes again; it rejected writes for 50s",
			},
		},
		"a frozen majority that goes on in its term": {script: `
			-60 a,b,c leader_elected {"name":"a","term":1}` + lonely + `
			3 c trouble_begun {"name":"a","condition":"silent"}
			50 a peer_lost {"name":"c"}
			50 c leader_elected {"name":"a","term":1,"earlier":true}` + outage("a,c", 0, 50, withoutAB),
			status: led,
			want: []string{
				"-60 a: elected leader of term 1", "0 a: lost contact with c", "0 cluster: writes stopped: no quorum without a, b",
				"50 cluster: writes resumed after 50s",
			},
		},
		"all members were killed": {script: `
			0 a,b,c started {"boot":2,"version":"1"}
			1 a,b,c leader_elected {"name":"a","term":2}
			1.3 a outage_ended {"cause":"restart","duration_ms":1300,"at_most_ms":600000}
			1.3 b outage_ended {"cause":"restart","duration_ms":1300,"at_most_ms":420000}` + outage("a,b", -419, 1, `"cause":"restart","upper_bound":true`),
			want: []string{
				"-419 cluster: writes stopped at this time or later: members were down", "0 a, b, c: started, version 1", "1 a: elected leader of term 2",
				"1 cluster: writes resumed after at most 7m1s",
			},
		},
		"a leader that restarts within the election": {script: `
			0 a started {"boot":2,"version":"1"}
			0.5 b,c leader_lost {"name":"a","term":1}
			1 b,a,c leader_elected {"name":"b","term":2}
			1.3 a outage_ended {"cause":"restart","duration_ms":1300}`,
			want: []string{"0 a: started, version 1", "0 a: lost contact with b and c", "1 b: elected leader of term 2"},
		},
		"a drain and a restart": {script: `
			0 b,c leader_lost {"name":"a","term":1,"superseded":true}
			0.05 a state_changed {"was":"leader","term":2}
			0.1 b,c leader_elected {"name":"b","term":2}
			20 b,c peer_stopping {"name":"a","boot":1}
			20.1 b,c peer_lost {"name":"a"}
			25 a started {"boot":2,"version":"1"}
			25.1 b,c peer_connected {"name":"a","duration_ms":5000}
			25.2 a leader_elected {"name":"b","term":2,"earlier":true}
			40 b,c peer_lost {"name":"a"}`,
			want: []string{
				"0 b: leads term 2 after a planned transfer", "20 a: was shut down", "25 a: started, version 1, after 5s away",
				"40 a: lost contact with b and c",
			},
		},
		"full disks": {script: `
			3 a outage_begun {"cause":"disk_full","duration_ms":3000}
			600 a outage_ended {"cause":"disk_full","duration_ms":600000}` + outage("a", 0, 600, `"cause":"disk_full"`),
			status: led,
			want:   []string{"0 cluster: writes stopped: out of disk space", "600 cluster: writes resumed after 10m0s"},
		},
		"a follower that loses its link to the leader": {script: `
			-60 a,b,c leader_elected {"name":"a","term":1}
			0 c peer_lost {"name":"a"}
			0.1 a peer_lost {"name":"c"}
			1 c leader_lost {"name":"a","term":1}
			30 a peer_connected {"name":"c","duration_ms":30000}
			30.1 c peer_connected {"name":"a","duration_ms":30000}`,
			want: []string{"-60 a: elected leader of term 1", "0 c: lost contact with a", "30 c: reconnected to a after 30s"},
		},
		"a partitioned region, and then a frozen leader": {script: `
			-60 a,b,c,d,e leader_elected {"name":"d","term":3}
			1 a,c leader_lost {"name":"d","term":3}
			1.2 b leader_lost {"name":"d","term":3,"superseded":true}
			1.3 c,a,b leader_elected {"name":"c","term":4}
			1.7 d leader_lost {"name":"d","term":3,"own":true}
			2.5 a,b,c peer_lost {"name":"d"}
			2.7 e leader_lost {"name":"d","term":3}
			2.7 e,d peer_lost {"name":"a"}
			2.8 e,d peer_lost {"name":"b"}
			2.9 e,d peer_lost {"name":"c"}
			3.4 a,b,c peer_lost {"name":"e"}
			5.6 d,e outage_begun {"cause":"no_majority","duration_ms":3000}
			9.1 a,b leader_lost {"name":"c","term":4}
			11.4 a,b trouble_begun {"name":"c","condition":"silent"}
			12.8 a,b outage_begun {"cause":"no_leader","duration_ms":3000}
			21 a,b,d,e leader_elected {"name":"a","term":5}
			21.1 d,e outage_ended {"cause":"no_majority","duration_ms":18500}
			21.3 a,b outage_ended {"cause":"no_leader","duration_ms":11500}` + outage("a,b,d,e", 8, 21, `"cause":"no_majority","members":["c","d","e"]`),
			want: []string{
				"-60 d: elected leader of term 3", "1 d: lost contact with 3 members", "1 c: elected leader of term 4",
				"2 e: lost contact with 3 members", "8 cluster: writes stopped: no quorum without c, d, e", "9 c: lost contact with a and b",
				"21 a: elected leader of term 5", "21 d, e: accepts writes again; it rejected writes for 19s", "21 cluster: writes resumed after 13s",
			},
		},
		"two links of one member that fail one after the other": {script: `
			0 a peer_lost {"name":"c"}
			7 b peer_lost {"name":"c"}
			9 a,b trouble_begun {"name":"c","condition":"silent"}`,
			want: []string{"0 c: lost contact with a", "7 c: lost contact with b"},
		},
		"a follower that briefly loses a quiet leader": {script: `
			-60 a,b,c leader_elected {"name":"a","term":1}
			0 c leader_lost {"name":"a","term":1}
			2 c leader_elected {"name":"a","term":1,"earlier":true}`,
			want: []string{"-60 a: elected leader of term 1", "0 c: lost contact with a"},
		},
		"a leader that pauses for less than an election": {script: `
			-60 a,b,c leader_elected {"name":"a","term":1}
			0 b,c leader_lost {"name":"a","term":1}
			0.5 b,c leader_elected {"name":"a","term":1,"earlier":true}`,
			want: []string{"-60 a: elected leader of term 1", "0 a: lost contact with b and c"},
		},
		"a restart behind a firewall": {script: `
			0 c stopping {}
			0 a,b peer_stopping {"name":"c","boot":1}
			0.1 a,b peer_lost {"name":"c"}
			2 c started {"boot":2,"version":"1"}
			16 a peer_connected {"name":"c","duration_ms":16000}
			16.5 b peer_connected {"name":"c","duration_ms":16500}`,
			want: []string{"0 c: was shut down", "2 c: started, version 1, after 2s away", "16 c: is back after 16s"},
		},
		"a frozen leader, whose connections time out": {script: `
			1 b,c leader_lost {"name":"a","term":1}
			1.5 b,c leader_elected {"name":"b","term":2}
			4 b trouble_begun {"name":"a","condition":"silent"}
			11.5 c,b peer_lost {"name":"a"}
			15 b operation_started {"verb":"promote","name":"c"}
			15.2 b,c leader_elected {"name":"c","term":3}`,
			want: []string{
				"1 a: lost contact with b and c", "1 b: elected leader of term 2",
				"15 c: leadership transfer requested", "15 c: leads term 3 after a planned transfer",
			},
		},
		"a member that thaws, without its leader's history": {script: `
			15 c peer_connected {"name":"a","duration_ms":15000}
			15.01 a peer_lost {"name":"b"}
			15.01 a peer_lost {"name":"c"}
			15.2 d peer_connected {"name":"a","duration_ms":15200}
			15.3 a peer_connected {"name":"c","duration_ms":1000}
			15.6 a peer_connected {"name":"b","duration_ms":15000}`,
			want: []string{"15 a: reconnected to c after 15s"},
		},
		"a crash just as a partition heals": {script: `
			15 c peer_connected {"name":"a","duration_ms":15000}
			15.1 a peer_connected {"name":"c","duration_ms":15000}
			15.2 d peer_connected {"name":"a","duration_ms":15200}
			15.3 c peer_lost {"name":"b"}`,
			want: []string{"15 a: reconnected to c after 15s", "15 b: lost contact with c"},
		},
		"a former leader whose slow link delays its successor's heartbeats": {script: `
			0 a handed_over {"term":1}
			0 a leader_lost {"name":"a","term":1,"own":true}
			1.6 b leader_lost {"name":"a","term":1}
			1.8 b,c,a leader_elected {"name":"b","term":2}
			4.4 a leader_lost {"name":"b","term":2}
			5 a leader_elected {"name":"b","term":2,"earlier":true}`,
			want: []string{"0 a: handed_over", "1 b: leads term 2 in place of a", "4 a: lost contact with b"},
		},
		"a lost leader while outages cannot be measured": {script: lonely + `
			50 c outage_ended {"cause":"no_majority","duration_ms":50000,"unmeasured":true}`,
			want: []string{"0 a: lost contact with c", "50 c: accepts writes again; it rejected writes for 50s"},
		},
		"an election that is just too short for an outage": {script: lonely + `
			3.1 b,c leader_elected {"name":"b","term":2}
			3.4 c outage_ended {"cause":"no_leader","duration_ms":3400}`,
			want: []string{"0 a: lost contact with c", "3 b: elected leader of term 2", "3 c: accepts writes again; it rejected writes for 3s"},
		},
		"a replacement": {script: `
			0 a member_added {"id":"4","name":"b","replaces":"2"}
			5 a member_removed {"id":"2","name":"b"}
			900 a removal_given_up {"id":"2","name":"b"}`,
			want: []string{"0 b: was added as a learner, to replace b", "5 b: has replaced its previous instance, member 2"},
		},
		"a replacement, as the new member saw it": {script: `
			0 b joined {"id":"4"}
			5 b member_removed {"id":"2","name":"b"}`,
			want: []string{"0 b: joined with 0 B of data from a former member", "5 b: has replaced its previous instance, member 2"},
		},
		"a transfer from a leader whose events are lost, and whose trouble may have come later": {script: `
			0 b leader_lost {"name":"a","term":1,"superseded":true}
			0.1 b leader_elected {"name":"b","term":2}
			3 b trouble_begun {"name":"a","condition":"stuck"}`,
			want: []string{"0 b: leads term 2 after a transfer from a, reason unknown", "3 a: trouble_begun"},
		},
		"a transfer that only a bystander remembers": {script: `
			0 c leader_lost {"name":"a","term":1,"superseded":true}
			0.1 c leader_elected {"name":"b","term":2}`,
			want: []string{"0 b: elected leader of term 2"},
		},
		"a leader that wakes up deposed": {script: `
			0 a state_changed {"was":"leader","term":2}
			0 a leader_elected {"name":"b","term":2}`,
			want: []string{"0 b: elected leader of term 2"},
		},
		"operations": {script: `
			0 a operation_started {"op":"1","verb":"members remove","name":"d"}
			0.1 a operation_ended {"op":"1","verb":"members remove","name":"d","state":"failed","detail":"no majority would be left"}
			9 b operation_started {"op":"2","verb":"reseed","name":"b"}
			99 b operation_ended {"op":"2","verb":"reseed","name":"b","state":"done","duration_ms":90000}`,
			want: []string{"0 d: members remove failed: no majority would be left", "9 b: reseed b requested", "99 b: reseed b finished after 1m30s"},
		},
	} {
		if got := tell(night(t, tc.script), tc.status); !slices.Equal(got, tc.want) {
			t.Errorf("%s:\n  %s\nwant\n  %s", name, strings.Join(got, "\n  "), strings.Join(tc.want, "\n  "))
		}
	}
}

// flapping returns the events of a link that fails every 30 s, and whose ends take turns in noticing that first.
func flapping(t testing.TB, times int) []api.Event {
	var script strings.Builder
	for i := range times {
		ends := []string{"a", "b", "a"}[i%2:]
		for k := range 2 {
			fmt.Fprintf(&script, "%d.%d %s peer_lost {\"name\":%q}\n", 30*i, k, ends[k], ends[1-k])
			fmt.Fprintf(&script, "%d.%d %s peer_connected {\"name\":%q,\"duration_ms\":2000}\n", 30*i+2, k, ends[k], ends[1-k])
		}
	}
	return night(t, script.String())
}

func TestStory_OfALinkThatFlaps(t *testing.T) {
	want := []string{
		"0 b: lost contact with a (the first of 21 like it within 10m0s)", "2 a: reconnected to b after 2s (the first of 21 like it within 10m0s)",
		"600 b: lost contact with a", "602 a: reconnected to b after 2s",
	}
	if got := tell(flapping(t, 21), nil); !slices.Equal(got, want) {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}

func TestStory_DoesNotCollapseTransfersIntoElections(t *testing.T) {
	var script strings.Builder
	script.WriteString(`0 a leader_elected {"name":"a","term":1}` + "\n")
	for i := 1; i <= 24; i++ {
		leader := []string{"a", "b"}[i%2]
		fmt.Fprintf(&script, "%d c operation_started {\"verb\":\"promote\",\"name\":%q}\n", 60*i, leader)
		fmt.Fprintf(&script, "%d.1 c leader_elected {\"name\":%q,\"term\":%d}\n", 60*i, leader, i+1)
	}

	got := tell(night(t, script.String()), nil)
	for _, want := range []string{
		"0 a: elected leader of term 1",
		"120 a: leads term 3 after a planned transfer (the first of 12 like it within 22m0s)",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no line %q in\n  %s", want, strings.Join(got, "\n  "))
		}
	}
}

// BenchmarkStory tells three full journals.
func BenchmarkStory(b *testing.B) {
	events := flapping(b, 3*api.MaxEventsLimit/4)
	for b.Loop() {
		tell(events, nil)
	}
}
