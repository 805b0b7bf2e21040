package operator

import (
	"context"
	"sync"

	"github.com/tidaldb/tidal/daemon/beat"
)

// starver pauses a process for a third of the time, as a limit of its processor time does.
type starver struct {
	cancel  context.CancelFunc // nil: it does not run
	running sync.WaitGroup
}

func (s *starver) start(setPaused func(bool)) {
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.running.Go(func() {
		for beat.Sleep(ctx, 2*starvedPause) {
			setPaused(true)
			beat.Sleep(ctx, starvedPause)
			setPaused(false)
		}
	})
}

// stop returns when the process runs again.
func (s *starver) stop() {
	if s.cancel != nil {
		s.cancel()
		s.running.Wait()
		s.cancel = nil
	}
}
