package shard_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// stored is a healthy copy that has applied and stored the log up to index.
func stored(member ident.MemberID, index uint64) shard.Progress {
	return shard.Progress{Member: member, Responds: true, Reported: true, Applied: index, Durable: index}
}

// away is a copy whose member has stopped responding since it reported index.
func away(member ident.MemberID, index uint64) shard.Progress {
	p := stored(member, index)
	p.Responds = false
	return p
}

func missing(member ident.MemberID) shard.Progress {
	return shard.Progress{Member: member, Responds: true}
}

func removed(member ident.MemberID) shard.Progress {
	return shard.Progress{Member: member, Removed: true}
}

// The log of these tests ends at index 1000, and the leader has released it up to index 100.
var (
	shortLog = shard.Log{First: 50, Applied: 1000, Placed: 60, Released: 100, Pace: 50, Half: 50, Full: 50}
	halfLog  = shard.Log{First: 50, Applied: 1000, Placed: 60, Released: 100, Pace: 900, Half: 500, Full: 50}
	fullLog  = shard.Log{First: 50, Applied: 1000, Placed: 60, Released: 100, Pace: 900, Half: 700, Full: 400}
)

func TestRetain_ReleasesWhatEnoughDisksHave(t *testing.T) {
	t.Parallel()
	unstored := stored(2, 900)
	unstored.Durable = 300
	for _, tc := range []struct {
		name   string
		shards [][]shard.Progress
		want   uint64
	}{
		{"the slowest copy of all shards counts", [][]shard.Progress{{stored(1, 500), stored(2, 400)}, {stored(1, 600), stored(3, 700)}}, 400},
		{"what is applied is not stored yet", [][]shard.Progress{{stored(1, 900), unstored}}, 300},
		{"a copy that is away holds the log back", [][]shard.Progress{{stored(1, 900), away(2, 200)}}, 100},
		{"so does one that is missing", [][]shard.Progress{{stored(1, 900), missing(2)}}, 100},
		{"and one on a removed member, until the placement drops it", [][]shard.Progress{{stored(1, 900), removed(2), stored(3, 900)}}, 100},
		{"a shard has fewer copies than it should", [][]shard.Progress{{stored(1, 900)}}, 100},
		{"a report is older than the placement", [][]shard.Progress{{stored(1, 900), stored(2, 59)}}, 59},
		{"copies are ahead of the leader, whose placement may be old", [][]shard.Progress{{stored(1, 1100), stored(2, 1200)}}, 1000},
		{"no copy of a shard responds", [][]shard.Progress{{stored(1, 900), stored(2, 900)}, {away(3, 900), missing(1)}}, shard.KeepAll},
	} {
		for _, log := range []shard.Log{shortLog, fullLog} { // the size of the log is no reason to weaken a write
			if got := shard.Retain(tc.shards, 2, log).Release; got != tc.want {
				t.Errorf("%s: the release index is %d, want %d", tc.name, got, tc.want)
			}
		}
	}
	log := shortLog
	log.Placed = 950
	if got := shard.Retain([][]shard.Progress{{stored(1, 960), stored(2, 900)}}, 2, log).Release; got != 100 {
		t.Errorf("with a copy that may have been deleted since its report, the release index is %d, want 100", got)
	}
}

func TestRetain_RefusesWritesRatherThanWeakenThem(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		copies []shard.Progress
		log    shard.Log
		want   shard.Pace
	}{
		{"one slow copy blocks nothing", []shard.Progress{stored(1, 990), stored(2, 200)}, halfLog, shard.InTime},
		{"all copies are slow", []shard.Progress{stored(1, 898), stored(2, 200)}, halfLog, shard.Behind},
		{"the next entry of a copy is just within the pace", []shard.Progress{stored(1, 899), stored(2, 200)}, halfLog, shard.InTime},
		{"the log makes up for a copy that is away", []shard.Progress{stored(1, 990), away(2, 100)}, halfLog, shard.InTime},
		{"and for all copies", []shard.Progress{away(1, 100), away(2, 100)}, halfLog, shard.InTime},
		{"the log is full and a copy is away", []shard.Progress{stored(1, 990), away(2, 100)}, fullLog, shard.Lost},
		{"the log is full and a copy does not advance", []shard.Progress{stored(1, 990), stored(2, 100)}, fullLog, shard.Lost},
		{"another member has taken the copy over", []shard.Progress{stored(1, 990), away(2, 100), stored(3, 990)}, fullLog, shard.InTime},
		{"no copy can come back", []shard.Progress{removed(1), removed(2)}, shortLog, shard.Lost},
	} {
		want := map[int]shard.Pace{2: tc.want}
		if tc.want == shard.InTime {
			want = nil
		}
		sound := []shard.Progress{stored(1, 1000), stored(3, 1000)} // another shard goes on
		if got := shard.Retain([][]shard.Progress{sound, tc.copies}, 2, tc.log).Refused; !maps.Equal(got, want) {
			t.Errorf("%s: refused %v, want %v", tc.name, got, want)
		}
	}
}

func TestRetain_NamesTheMembersThatHoldTheLogBack(t *testing.T) {
	t.Parallel()
	fetching := fullLog
	fetching.Placed = 800
	shards := [][]shard.Progress{{stored(1, 1000), away(2, 100), missing(3)}, {away(2, 100), stored(4, 200)}}
	for _, tc := range []struct {
		name string
		log  shard.Log
		want []ident.MemberID
	}{
		{"the log is short", shortLog, nil},
		{"it has half of its maximum size", halfLog, []ident.MemberID{2}},
		{"it is full", fullLog, []ident.MemberID{2, 3, 4}},
		{"it is full, but the missing copy was placed recently", fetching, []ident.MemberID{2, 4}},
	} {
		if got := shard.Retain(shards, 2, tc.log).Laggards; !slices.Equal(got, tc.want) {
			t.Errorf("%s: the laggards are %v, want %v", tc.name, got, tc.want)
		}
	}
}
