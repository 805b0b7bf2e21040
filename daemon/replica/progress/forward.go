package progress

import (
	"context"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/ident"
)

// probeForwarding sends an empty write to the leader every second, so that an idle member knows too whether it could forward.
// A probe that fails stays unfinished until a later one succeeds.
func (m *Monitor) probeForwarding(ctx context.Context) {
	var measured ident.MemberID // the leader that the meter is about
	var done uint64             // probes that have succeeded
	follow := func(done, given uint64) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.forward.Follow(time.Since(m.started), done, given)
	}

	m.every(ctx, time.Second, func() {
		_, id := m.opts.Replica()
		if id != measured {
			m.mu.Lock()
			m.forward, measured = Meter{}, id
			m.mu.Unlock()
		}

		leader, known := m.opts.Roster().Member(id)
		if !known || id == m.opts.Self() {
			return
		}

		follow(done, done+1)
		if m.probe(ctx, id, leader.GRPCAddr) == nil {
			done++
			follow(done, done)
		}
	})
}

// probe gives up when another member leads, so that a leader that is gone is not held against this member.
func (m *Monitor) probe(ctx context.Context, leader ident.MemberID, addr string) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithTimeout(ctx, StuckMS*time.Millisecond)
	defer cancel()

	watching.Go(func() {
		for beat.Sleep(ctx, judgeEvery) {
			if _, id := m.opts.Replica(); id != leader {
				cancel()
			}
		}
	})
	return m.opts.Forward(ctx, addr)
}
