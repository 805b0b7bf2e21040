package data

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

type withoutRoster struct{ Member }

func (withoutRoster) Roster() membership.Roster { return membership.Roster{} }

// A copy applies the log after its member does, and may be on another member.
func TestMaxLag_BindsTheCopiesOfShards(t *testing.T) {
	t.Parallel()
	s := &Shards{data: &Data{opts: Options{Member: withoutRoster{}, LogTime: time.Now}}}
	for minIndex, want := range map[uint64]uint64{0: 40, 30: 40, 50: 50} {
		if q := s.query(entity.Collection{}, Read{MaxLag: time.Second, MinIndex: minIndex}, Reflected{fresh: 40}); q.Least != want {
			t.Errorf("with min_index %d, the copies must reflect index %d, want %d", minIndex, q.Least, want)
		}
	}
}
