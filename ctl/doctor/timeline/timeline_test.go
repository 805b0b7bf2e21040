package timeline_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

func second(n float64) time.Time {
	return time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC).Add(time.Duration(n * float64(time.Second)))
}

// night reads events from lines of the form "SECOND MEMBER,… KIND FIELDS", and completes them as a member would.
func night(t testing.TB, script string) (events []api.Event) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		parts := strings.SplitN(strings.TrimSpace(line), " ", 4)
		at, err := strconv.ParseFloat(parts[0], 64)
		if err != nil || len(parts) < 4 || !json.Valid([]byte(parts[3])) {
			t.Fatalf("bad line %q", line)
		}

		for member := range strings.SplitSeq(parts[1], ",") {
			e := api.Event{
				ID: fmt.Sprintf("1-%d", len(events)+1), At: second(at), Member: member,
				Kind: parts[2], Text: parts[2], Fields: json.RawMessage(parts[3]),
			}
			if fact := journal.Decode(e); fact != nil {
				e.Text = fact.Text()
				e.Fact = journal.Same(fact)
			}
			events = append(events, e)
		}
	}
	return events
}

// period returns the line for night with which members record an event about the period from one second to another.
func period(members, kind string, from, to float64, fields string) string {
	start := second(from).Format(time.RFC3339Nano)
	return fmt.Sprintf("\n%g %s %s {\"started_at\":%q,\"duration_ms\":%.0f,%s}", to+0.5, members, kind, start, 1000*(to-from), fields)
}

func outage(members string, from, to float64, fields string) string {
	return period(members, api.EventClusterOutage, from, to, fields)
}

func tell(events []api.Event, st *api.Status) (lines []string) {
	for _, line := range timeline.Condense(timeline.Log{}.With(events).Lines(st)) {
		lines = append(lines, fmt.Sprintf("%d %s: %s", int(line.At.Sub(second(0)).Seconds()), line.Member, line.Text))
	}
	return lines
}

type story struct {
	script string
	status *api.Status
	want   []string
}

func checkStories(t *testing.T, stories map[string]story) {
	t.Helper()
	for name, tc := range stories {
		if got := tell(night(t, tc.script), tc.status); !slices.Equal(got, tc.want) {
			t.Errorf("%s:\n  %s\nwant\n  %s", name, strings.Join(got, "\n  "), strings.Join(tc.want, "\n  "))
		}
	}
}

func TestLines_GiveOnlyTheRecordedReasonForANewLeader(t *testing.T) {
	checkStories(t, map[string]story{
		"a leader that freezes for two seconds, just after a promote": {
			script: `
				0 a operation_started {"op":"1","verb":"promote","name":"b"}
				0.1 a operation_ended {"op":"1","verb":"promote","name":"b","state":"failed","detail":"it lags"}
				1.5 b,c leader_lost {"name":"a","term":1}
				1.6 b,c leader_elected {"name":"b","term":2,"reason":"election"}
				2 a leader_lost {"name":"a","term":1,"own":true,"superseded":true}
				2 a leader_elected {"name":"b","term":2}`,
			want: []string{
				"0 b: promote failed: it lags", "1 b, c: lost its leader, a", "1 b: elected leader of term 2",
			},
		},
		"a promote": {
			script: `
				0 b,c leader_lost {"name":"a","term":1,"superseded":true}
				0.1 b,c leader_elected {"name":"b","term":2,"reason":"command","former":"a","op":"X1"}`,
			want: []string{"0 b: leads term 2 in place of a, as requested (operation X1)"},
		},
		"an unhealthy leader, whose own history is gone": {
			script: `0 c leader_elected {"name":"b","term":2,"reason":"unhealthy","former":"a","cause":"disk_full"}`,
			want:   []string{"0 b: leads term 2 in place of a, which has a full disk"},
		},
		"a reason that only a later record has": {
			script: `
				0 a leader_elected {"name":"b","term":2}
				0.1 c leader_elected {"name":"b","term":2,"reason":"drain","former":"a"}`,
			want: []string{"0 b: leads term 2 in place of a, which is being drained"},
		},
		"a reason from a later version": {
			script: `0 b leader_elected {"name":"b","term":2,"reason":"rebalance","former":"a"}`,
			want:   []string{"0 b: leads term 2 in place of a, after a transfer"},
		},
		"members of an earlier version": {
			script: `
				0 a operation_started {"op":"1","verb":"promote","name":"b"}
				0 a handed_over {"term":1,"id":"2","name":"b","reason":"disk_full"}
				0.1 a,b,c leader_elected {"name":"b","term":2}
				0.2 a operation_ended {"op":"1","verb":"promote","name":"b","state":"done"}`,
			want: []string{"0 a: hands over to b: its disk is full", "0 b: leads term 2", "0 b: promote finished"},
		},
		"a member that finds its leader again": {
			script: `
				0 c leader_lost {"name":"a","term":1}
				2 c leader_elected {"name":"a","term":1,"earlier":true}`,
			want: []string{"0 c: lost its leader, a"},
		},
	})
}

func TestLines_ListEachLinkOnce(t *testing.T) {
	checkStories(t, map[string]story{
		"a crash": {
			script: `
				0 b,c peer_lost {"name":"a"}
				0.1 b,c leader_lost {"name":"a","term":1}
				12 a started {"boot":2,"version":"1"}
				12.1 a peer_connected {"name":"b"}
				12.2 b,c peer_connected {"name":"a","duration_ms":12200}`,
			want: []string{"0 a: lost contact with b and c", "12 a: started, version 1", "12 a: regained contact with b and c after 12s"},
		},
		"an isolated member that notices first": {
			script: `
				0 c peer_lost {"name":"a"}
				0 c peer_lost {"name":"b"}
				1 a,b peer_lost {"name":"c"}
				30 c peer_connected {"name":"a","duration_ms":30000}
				30 c peer_connected {"name":"b","duration_ms":30000}
				31 a,b peer_connected {"name":"c","duration_ms":31000}`,
			want: []string{"0 c: lost contact with a and b", "30 c: regained contact with a and b after 30s"},
		},
		"a frozen member, whose connections time out later": {
			script: `
				4 b trouble_begun {"name":"a","condition":"silent","by_peer":true,"took_ms":4900}
				11.5 b,c peer_lost {"name":"a","silence_ms":12000}
				20 b,c peer_connected {"name":"a","duration_ms":20000}
				20.1 a peer_lost {"name":"b","expected":true,"silence_ms":20000}
				20.2 a resumed {"duration_ms":20000}
				20.3 a peer_connected {"name":"b","duration_ms":20200}
				23 b trouble_ended {"name":"a","condition":"silent","by_peer":true,"duration_ms":20000,"calm_ms":3000}`,
			want: []string{
				"0 a: lost contact with b and c", "20 a: regained contact with b and c after 20s",
				"20 a: is running again after being suspended for 20s",
			},
		},
		"a shutdown that a member of an earlier version sees": {
			script: `
				0 b peer_stopping {"name":"a","id":"1","boot":1}
				0.1 b peer_lost {"name":"a"}`,
			want: []string{"0 a: was shut down"},
		},
		"a link that fails twice within a line's window": {
			script: `
				0 a peer_lost {"name":"b"}
				1 a peer_connected {"name":"b","duration_ms":1000}
				2 a peer_lost {"name":"b"}`,
			want: []string{"0 b: lost contact with a", "1 b: regained contact with a after 1s", "2 b: lost contact with a"},
		},
		"a reconnection whose record is missing": {
			script: `
				0 a peer_lost {"name":"b"}
				60 a peer_lost {"name":"b"}`,
			want: []string{"0 b: lost contact with a", "60 b: lost contact with a"},
		},
		"a shutdown, and then a crash": {
			script: `
				0 a stopping {}
				0 b,c peer_stopping {"name":"a","id":"1","boot":1}
				0.1 b,c peer_lost {"name":"a","expected":true}
				5 a started {"boot":2,"version":"1"}
				5.1 b,c peer_connected {"name":"a","duration_ms":5000}
				40 b,c peer_lost {"name":"a"}`,
			want: []string{
				"0 a: was shut down", "5 a: started, version 1", "5 a: regained contact with b and c after 5s", "40 a: lost contact with b and c",
			},
		},
		"restarts in quick succession, without the member's own history": {
			script: `
				0 a,b peer_stopping {"name":"c","id":"3","boot":1}
				0.1 a peer_lost {"name":"c","expected":true}
				1 a peer_connected {"name":"c","duration_ms":1000}
				5 a,b peer_stopping {"name":"c","id":"3","boot":2}
				5.1 a peer_lost {"name":"c","expected":true}
				7 a peer_connected {"name":"c","duration_ms":2000}`,
			want: []string{"0 c: was shut down", "1 c: regained contact with a after 1s", "5 c: was shut down", "7 c: regained contact with a after 2s"},
		},
		"a leader that loses its majority": {
			script: `
				0 a,e peer_lost {"name":"b"}
				0 a,e peer_lost {"name":"c"}
				0 a,e peer_lost {"name":"d"}
				1 a leader_lost {"name":"a","term":1,"own":true}
				2 e leader_lost {"name":"a","term":1}`,
			want: []string{"0 b, c, d: lost contact with a and e", "1 a: stepped down as the leader of term 1"},
		},
	})
}

func TestLines_OfOutages(t *testing.T) {
	const lonely = `3 c outage_begun {"cause":"no_majority","away":["a","b"],"duration_ms":3000}`
	const withoutAB = `"cause":"no_majority","members":["a","b"]`
	ongoing := func(cause string) *api.Status {
		return &api.Status{Outage: &api.Outage{StartedAt: second(0), DurationMS: 20_000, Cause: cause, Members: []string{"a", "b"}}}
	}

	var nineCommits string
	for i := range 9 {
		nineCommits += outage("a,b,c", 3.4*float64(i), 3.4*float64(i)+3.2, `"cause":"storage","members":["b","c"]`)
	}

	checkStories(t, map[string]story{
		"a lost majority": {
			script: lonely + outage("a,b,c", 0, 50, withoutAB) + period("c", "writes_failed", 0.1, 49, `"writes":200,"failed":200`) + `
				50.4 c outage_ended {"cause":"no_majority","duration_ms":50000}
				50.4 a,b outage_ended {"cause":"restart","duration_ms":1400,"at_most_ms":90000}`,
			want: []string{"0 cluster: writes stopped: no quorum without a, b", "50 cluster: writes resumed after 50s; 200 of 200 writes to c failed"},
		},
		"commits that come after their requests have failed": {
			script: period("a", "writes_timed_out", 0, 40, `"cause":"timeouts"`) +
				period("a", "writes_failed", 0, 13, `"writes":44,"failed":41,"ongoing":true`) +
				period("a", "writes_failed", 0, 40, `"writes":197,"failed":180`) + period("b", "writes_failed", 1, 39, `"writes":100,"failed":96`),
			want: []string{"0 cluster: writes stopped: most writes timed out", "40 cluster: writes resumed after 40s; 276 of 297 writes to a, b failed"},
		},
		"a commit every few seconds": {
			script: nineCommits + period("a", "writes_timed_out", -0.1, 30, `"cause":"timeouts"`),
			want:   []string{"0 cluster: writes stopped: storage hung on b, c", "30 cluster: writes resumed after 31s"},
		},
		"a member that crashes before its final count": {
			script: outage("b", 0, 30, withoutAB) + period("c", "writes_failed", 0, 10, `"writes":40,"failed":40,"ongoing":true`),
			want:   []string{"0 cluster: writes stopped: no quorum without a, b", "30 cluster: writes resumed after 30s; at least 40 of the writes to c failed"},
		},
		"a majority that is still lost": {
			script: lonely + period("c", "writes_failed", 0, 10, `"writes":40,"failed":40,"ongoing":true`), status: ongoing(api.OutageNoMajority),
			want: []string{"0 cluster: writes stopped: no quorum without a, b; at least 40 of the writes to c failed"},
		},
		"a status from just before the end": {
			script: outage("c", 0, 21, withoutAB), status: ongoing(api.OutageNoMajority),
			want: []string{"0 cluster: writes stopped: no quorum without a, b", "21 cluster: writes resumed after 21s"},
		},
		"timeouts that go on after a commit": {
			script: outage("c", 0, 4, `"cause":""`), status: ongoing(api.OutageTimeouts),
			want: []string{"0 cluster: writes stopped: most writes timed out"},
		},
		"a member that is still cut off": {script: lonely, want: []string{"0 c: has no leader and is rejecting writes"}},
		"a member that was cut off before the majority was lost": {
			script: lonely + outage("b,c", 30, 50, `"cause":""`) + period("c", "writes_failed", 0, 49, `"writes":9,"failed":9,"code":"no_leader"`) + `
				50.4 c outage_ended {"cause":"no_majority","duration_ms":50000}`,
			want: []string{
				"30 cluster: writes stopped", "49 c: 9 of 9 writes failed within 49s (no_leader)",
				"50 cluster: writes resumed after 20s", "50 c: accepts writes again, after 50s",
			},
		},
		"all members were killed": {
			script: `1.3 a outage_ended {"cause":"restart","duration_ms":1300,"at_most_ms":600000}` + outage("a,b", -419, 1.2, `"cause":"restart","upper_bound":true`),
			want:   []string{"-419 cluster: writes stopped at this time or later: members were down", "1 cluster: writes resumed after at most 7m1s"},
		},
	})
}

func TestLines_OfOtherFacts(t *testing.T) {
	checkStories(t, map[string]story{
		"operations": {
			script: `
				0 a operation_started {"op":"1","verb":"members remove","name":"d"}
				0.1 a operation_ended {"op":"1","verb":"members remove","name":"d","state":"failed","detail":"no majority would be left"}
				5 a operation_started {"op":"2","verb":"promote","name":"a"}
				5 a operation_ended {"op":"2","verb":"promote","name":"a","state":"done","unchanged":true}
				9 b operation_started {"op":"3","verb":"reseed","name":"b"}
				99 b operation_ended {"op":"3","verb":"reseed","name":"b","state":"done","duration_ms":90000}`,
			want: []string{
				"0 d: members remove failed: no majority would be left", "5 a: promote changed nothing",
				"9 cluster: reseed b requested", "99 cluster: reseed b finished after 1m30s",
			},
		},
		"an operation that its leader hands over": {
			script: `
				0 a operation_ended {"op":"1","verb":"members demote","name":"a","state":"failed","code":"not_leader"}
				0.2 b operation_ended {"op":"1","verb":"members demote","name":"a","state":"done"}`,
			want: []string{"0 a: members demote finished"},
		},
		"a replacement": {
			script: `
				0 a member_added {"id":"4","name":"b","replaces":"2"}
				5 a member_removed {"id":"2","name":"b","replaced":true}
				900 a removal_given_up {"id":"2","name":"b"}`,
			status: &api.Status{Regions: []api.Region{{ID: "4", Name: "b"}}},
			want:   []string{"0 b: was added as a learner, to replace b", "5 b: has replaced its previous instance, member 2"},
		},
		"an incident whose end was held back": {
			script: `
				0 a,b trouble_begun {"id":"1","name":"a","number":1,"condition":"disk_full"}
				100 a stopping {}
				100 a,b trouble_ended {"id":"1","name":"a","number":2,"condition":"disk_full","duration_ms":10000,"calm_ms":90000}`,
			want: []string{"0 a: has a full disk", "10 a: has recovered; its disk was full for 10s", "100 a: was shut down"},
		},
		"a kind from a later version, and malformed fields": {
			script: `
				0 a moon_landing {}
				20 a peer_lost {"name":7}`,
			want: []string{"0 a: moon_landing", "20 a: peer_lost"},
		},
	})
}

func TestLines_DoNotDependOnTheOrderOfArrival(t *testing.T) {
	events := night(t, `
		0.1 b peer_lost {"name":"a"}
		0.2 c peer_lost {"name":"a"}
		0.3 b leader_elected {"name":"b","term":2,"reason":"election"}
		0.4 c leader_elected {"name":"b","term":2}
		9 a started {"boot":2,"version":"1"}
		9.1 b peer_connected {"name":"a","duration_ms":9000}`)
	want := tell(events, nil)

	for seed := range uint64(20) {
		var log timeline.Log
		for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(events)) {
			log = log.With(events[i : i+1])
		}

		var got []string
		for _, line := range log.Lines(nil) {
			got = append(got, fmt.Sprintf("%d %s: %s", int(line.At.Sub(second(0)).Seconds()), line.Member, line.Text))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("order %d: %q, want %q", seed, got, want)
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

func TestCondense_ALinkThatFlaps(t *testing.T) {
	want := []string{
		"0 b: lost contact with a (the first of 21 like it within 10m0s)",
		"2 b: regained contact with a after 2s (the first of 21 like it within 10m0s)",
		"600 b: lost contact with a", "602 b: regained contact with a after 2s",
	}
	if got := tell(flapping(t, 21), nil); !slices.Equal(got, want) {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}

func TestCondense_DoesNotCollapseTransfersIntoElections(t *testing.T) {
	var script strings.Builder
	script.WriteString(`0 a leader_elected {"name":"a","term":1,"reason":"election"}` + "\n")
	for i := 1; i <= 24; i++ {
		members := []string{"a", "b", "a"}[i%2:]
		fmt.Fprintf(&script, "%d c leader_elected {\"name\":%q,\"term\":%d,\"reason\":\"command\",\"former\":%q}\n", 60*i, members[0], i+1, members[1])
	}

	got := tell(night(t, script.String()), nil)
	for _, want := range []string{
		"0 a: elected leader of term 1",
		"120 a: leads term 3 in place of b, as requested (the first of 12 like it within 22m0s)",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no line %q in\n  %s", want, strings.Join(got, "\n  "))
		}
	}
}

// BenchmarkLines tells three full journals.
func BenchmarkLines(b *testing.B) {
	events := flapping(b, 3*api.MaxEventsLimit/4)
	for b.Loop() {
		tell(events, nil)
	}
}

func TestCondense_ShowsEveryStepOfARollingRestart(t *testing.T) {
	var script strings.Builder
	var want []string
	for i, member := range slices.Repeat([]string{"a", "b", "c"}, 5) {
		fmt.Fprintf(&script, "%d d peer_stopping {\"name\":%q,\"boot\":%d}\n", 3*i, member, i+1)
		fmt.Fprintf(&script, "%d.5 %s started {\"version\":\"1\"}\n", 3*i, member)
		want = append(want, fmt.Sprintf("%d %s: was shut down", 3*i, member), fmt.Sprintf("%d %s: started, version 1", 3*i, member))
	}

	if got := tell(night(t, script.String()), nil); !slices.Equal(got, want) {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}

func TestCondense_DoesNotMergeAcrossOmittedLines(t *testing.T) {
	events := append(flapping(t, 21), night(t, "59.5 c started {\"version\":\"1\"}\n60.5 d started {\"version\":\"1\"}")...)
	if got := tell(events, nil); !slices.Contains(got, "60 d: started, version 1") {
		t.Errorf("got\n  %s", strings.Join(got, "\n  "))
	}
}
