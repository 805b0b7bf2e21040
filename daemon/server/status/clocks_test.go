package status

import (
	"maps"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestSkews(t *testing.T) {
	t.Parallel()
	of := func(skews ...int64) *api.LocalStatus {
		s := &api.LocalStatus{ID: "1"}
		for i, n := range skews {
			s.Clocks = append(s.Clocks, api.Clock{ID: string(rune('2' + i)), SkewMS: n})
		}
		return s
	}
	for _, tc := range []struct {
		name   string
		leader *api.LocalStatus
		want   map[string]int64
	}{
		{"no leader", nil, nil},
		{"a leader that measured nothing", of(), nil},
		{"all right", of(3, -2), map[string]int64{"1": 0, "2": 3, "3": -2}},
		{"a follower is ahead", of(10_000, 1), map[string]int64{"1": -1, "2": 9_999, "3": 0}},
		{"the leader is ahead, so all others seem behind", of(-10_000, -10_002), map[string]int64{"1": 10_000, "2": 0, "3": -2}},
		{"of two it is unknown which is right, so the leader's counts", of(-10_000), map[string]int64{"1": 0, "2": -10_000}},
		{"of four", of(0, 10_000, 10_000), map[string]int64{"1": 0, "2": 0, "3": 10_000, "4": 10_000}},
	} {
		if got := skews(tc.leader, nil); !maps.Equal(got, tc.want) {
			t.Errorf("%s: skews = %v, want %v", tc.name, got, tc.want)
		}
	}
}

func TestClockOff_AllowsForTheErrorOfEachClock(t *testing.T) {
	t.Parallel()
	type clock struct{ skew, err int64 }
	for _, tc := range []struct {
		name      string
		followers []clock // with the ids 2, 3, ...
		want      string  // the ids of the clocks that are wrong
	}{
		{"an exact measurement", []clock{{0, 1}, {900, 1}}, "3"},
		{"within its own error", []clock{{0, 1}, {900, 500}}, ""},
		{"the middle clock is measured over a slow link", []clock{{300, 1}, {-300, 2000}, {-310, 2000}, {-320, 2000}}, ""},
		{"the leader is wrong, and one link is slow", []clock{{-3000, 1}, {-3000, 1}, {-3000, 1}, {-1000, 4000}}, "1"},
		{"a slow link does not hide a wrong clock", []clock{{200, 900}, {5000, 1}}, "3"},
		{"the leader and one follower cannot be told apart", []clock{{900, 1}, {1000, 1500}}, ""},
	} {
		leader := &api.LocalStatus{ID: "1", ClockLimitMS: 500}
		for i, c := range tc.followers {
			leader.Clocks = append(leader.Clocks, api.Clock{ID: string(rune('2' + i)), SkewMS: c.skew, ErrorMS: c.err})
		}

		all := skews(leader, nil)
		got := ""
		for _, id := range slices.Sorted(maps.Keys(all)) {
			if _, wrong := clockOff(&api.Region{ID: id, ClockSkewMS: new(all[id])}, leader); wrong {
				got += id
			}
		}
		if got != tc.want {
			t.Errorf("%s: the wrong clocks are %q, want %q", tc.name, got, tc.want)
		}
	}
}
