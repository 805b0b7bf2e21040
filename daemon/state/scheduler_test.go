package state

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// waitingDB is a database with a number of waiting compactions.
type waitingDB struct {
	pebble.DBForCompaction
	waiting, started int
	decline          func() // if set, the next grant calls it and is declined
}

func (b *waitingDB) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	return b.waiting > 0, pebble.WaitingCompaction{}
}

func (b *waitingDB) Schedule(pebble.CompactionGrantHandle) bool {
	b.waiting--
	if decline := b.decline; decline != nil {
		b.decline = nil
		decline()
		return false
	}
	b.started++
	return true
}

// ask requests a compaction as Pebble does: a refused compaction waits.
func (b *waitingDB) ask(s *scheduler) {
	if granted, _ := s.TrySchedule(); granted {
		b.started++
	} else {
		b.waiting++
	}
}

func TestScheduler_StartsTheNextCompactionWhenOneEnds(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name        string
		meanwhile   func(*scheduler, *waitingDB)
		wantStarted int
	}{
		{"one at a time", func(*scheduler, *waitingDB) {}, 2},
		{"after a refusal during a declined grant", func(s *scheduler, b *waitingDB) {
			b.waiting = 1
			b.decline = func() { b.ask(s) }
		}, 2},
		{"not after the fuse has blown", func(s *scheduler, _ *waitingDB) { s.fuse.blow(errors.New("disk failed")) }, 1},
		{"not after Unregister", func(s *scheduler, _ *waitingDB) { s.Unregister() }, 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := &scheduler{fuse: newFuse()}
			b := &waitingDB{}
			s.Register(1, b)
			for range 3 {
				b.ask(s)
			}
			if b.started != 1 {
				t.Fatalf("%d compactions run at once, want 1", b.started)
			}
			tt.meanwhile(s, b)
			s.Done()
			if b.started != tt.wantStarted {
				t.Errorf("%d compactions were started, want %d", b.started, tt.wantStarted)
			}
		})
	}
}
