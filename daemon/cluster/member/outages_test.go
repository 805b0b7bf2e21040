package member

import (
	"reflect"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

func TestOutages(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	away := []string{"b", "c"}
	begun := func(ms int64) journal.Fact {
		return journal.OutageBegun{Cause: journal.CauseNoMajority, Away: away, DurationMS: ms}
	}

	// Each letter of a script is one second: the member is (b)locked, (c)losed, takes (w)rites, or does so after an (e)lection.
	for name, tc := range map[string]struct {
		restarted bool
		script    string
		want      []journal.Fact
	}{
		"an election":               {script: "wbbew"},
		"two elections":             {script: "wbbwbbw"},
		"a new cluster":             {script: "ccccbew"},
		"a reseed":                  {script: "wbccccbw"},
		"a restart beside a leader": {restarted: true, script: "ccccbww"},
		"a lost majority": {
			script: "wbbbbbbew",
			want:   []journal.Fact{begun(3000), journal.OutageEnded{Cause: journal.CauseNoMajority, DurationMS: 6000}},
		},
		"a reseed during an outage": {
			script: "wbbbbccw",
			want:   []journal.Fact{begun(3000), journal.OutageEnded{Cause: journal.CauseNoMajority, DurationMS: 6000}},
		},
		"a restart of all members": {
			restarted: true, script: "cbeebe",
			want: []journal.Fact{journal.OutageEnded{Cause: journal.CauseRestart, DurationMS: 2000, AtMostMS: 62_000}},
		},
		"a restart without a majority": {
			restarted: true, script: "cbbbbw",
			want: []journal.Fact{begun(4000), journal.OutageEnded{Cause: journal.CauseRestart, DurationMS: 5000, AtMostMS: 65_000}},
		},
	} {
		var o outages
		if tc.restarted {
			o.restartedAt = start
		}

		var got []journal.Fact
		for i, step := range tc.script {
			now := start.Add(time.Duration(i) * time.Second)

			var f journal.Fact
			switch step {
			case 'b':
				f = o.blocked(now, obstacle{cause: journal.CauseNoMajority, away: away})
			case 'c':
				o.closed()
			default:
				f = o.cleared(now, step == 'e', ident.MakeStamp(start.Add(-time.Minute).UnixMilli()))
			}
			if f != nil {
				got = append(got, f)
			}
		}
		if !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: recorded %+v, want %+v", name, got, tc.want)
		}
	}
}
