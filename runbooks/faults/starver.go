package faults

import (
	"context"
	"sync"

	"github.com/tidaldb/tidal/daemon/beat"
)

// Starver pauses a process for a third of the time, as a limit of its processor time does. The zero Starver is stopped. It is not
// safe for concurrent use.
type Starver struct {
	cancel  context.CancelFunc // nil: it does not run
	running sync.WaitGroup
}

// Start calls setPaused from a goroutine until Stop. It does nothing if the Starver runs already.
func (s *Starver) Start(setPaused func(bool)) {
	if s.cancel != nil {
		return
	}

	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.running.Go(func() {
		for beat.Sleep(ctx, StarvedRun) {
			setPaused(true)
			beat.Sleep(ctx, StarvedPause)
			setPaused(false)
		}
	})
}

// Stop returns when the process runs again.
func (s *Starver) Stop() {
	if s.cancel != nil {
		s.cancel()
		s.running.Wait()
		s.cancel = nil
	}
}
