//go:build full || soak

package operator

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// The default allows for a busy machine and the lowest priority.
var standstillLimit = flag.Duration("standstill", 5*time.Minute, "how much real time one second of fake time may take")

// inBubble runs a test in fake time.
func inBubble(t *testing.T, test func(*testing.T)) {
	// Pools of the libraries hold timers and channels, which must not pass from one bubble to the next.
	runtime.GC()
	runtime.GC()

	var seconds atomic.Int64
	defer watchForStandstill(t, &seconds)()

	synctest.Test(t, func(t *testing.T) {
		var counting sync.WaitGroup
		counting.Go(func() {
			for beat.Sleep(t.Context(), time.Second) {
				seconds.Add(1)
			}
		})
		t.Cleanup(counting.Wait)
		test(t)
	})
}

// watchForStandstill ends the program with all stacks if the count of fake seconds stops. That happens when a goroutine waits for
// a mutex whose holder waits for time to pass. The test could neither fail nor end then.
func watchForStandstill(t *testing.T, seconds *atomic.Int64) (stop func()) {
	ended := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			before := seconds.Load()
			select {
			case <-ended:
				return
			case <-time.After(*standstillLimit):
			}
			if seconds.Load() == before {
				debug.SetTraceback("all")
				panic(fmt.Sprintf("fake time stands still in %s; look for a goroutine that waits for a mutex", t.Name()))
			}
		}
	})
	return func() {
		close(ended)
		watching.Wait()
	}
}
