package faults

import (
	"context"
	"sync"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// Starver simulates CPU throttling by pausing a process for a third of the time. The zero value is stopped.
// It is not safe for concurrent use.
type Starver struct {
	cancel  context.CancelFunc // nil while stopped
	running sync.WaitGroup
}

// Start calls setPaused from a goroutine until Stop is called. It does nothing if the Starver is already
// running.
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

// Stop ends the throttling and waits until the process has been resumed.
func (s *Starver) Stop() {
	if s.cancel != nil {
		s.cancel()
		s.running.Wait()
		s.cancel = nil
	}
}
