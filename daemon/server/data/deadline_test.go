package data

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestNearest(t *testing.T) {
	t.Parallel()
	const self, near, far, dead = 1, 2, 3, 4
	distances := map[ident.MemberID]peer.Distance{
		near: {RoundTrip: time.Millisecond, Heard: true},
		far:  {RoundTrip: 300 * time.Millisecond, Heard: true},
	}

	for _, tc := range []struct {
		holders []ident.MemberID
		want    time.Duration
	}{
		{[]ident.MemberID{far, self}, 0},
		{[]ident.MemberID{far, near}, time.Millisecond},
		{[]ident.MemberID{dead, far}, 300 * time.Millisecond},
		{[]ident.MemberID{dead}, 0},
	} {
		if got := nearest(tc.holders, self, func(id ident.MemberID) peer.Distance { return distances[id] }); got != tc.want {
			t.Errorf("holders %v: %s, want %s", tc.holders, got, tc.want)
		}
	}
}
