package budget

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// compute runs a request of a key that needs a core for so long, and returns how long it has waited.
func compute(ctx context.Context, p *Pool, key string, needs time.Duration) (time.Duration, error) {
	const step = slice / clockSteps
	ctx, b := p.Open(ctx, key)
	defer b.Close()
	turn, start := b.Turn(ctx), time.Now()
	defer turn.End(false)
	err := turn.Begin()
	for left := needs; left > 0 && err == nil; left -= step {
		<-time.After(step)
		err = turn.Step()
	}
	return time.Since(start) - needs, err
}

func TestTurn_LongRequestsLetAShortOnePass(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cores, long int
		key         string
		most        time.Duration
	}{
		"another key finds a free core": {cores: 2, long: 100, key: "other", most: 0},
		"another key on a single core":  {cores: 1, long: 100, key: "other", most: slice},
		"the same key":                  {cores: 2, long: 6, key: "greedy", most: 3 * slice},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPool(c.cores, 1<<20)
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			for range c.long {
				all.Go(func() { _, _ = compute(ctx, p, "greedy", time.Hour) })
			}
			<-time.After(20 * slice)
			if u := p.Usage(); u.Running != c.cores {
				t.Errorf("%s: a key that is alone uses %d of %d cores", name, u.Running, c.cores)
			}
			for i := range 20 {
				waited, err := compute(ctx, p, c.key, slice/2)
				if err != nil || waited > max(c.most, slice) || i > 0 && waited > c.most {
					t.Errorf("%s: request %d has waited %v, want at most %v; error %v", name, i, waited, c.most, err)
				}
				<-time.After(5*slice + slice/3)
			}
			cancel()
			all.Wait()
			if u := p.Usage(); u != (Usage{}) {
				t.Errorf("%s: %+v is left", name, u)
			}
		})
	}
}

func TestTurn_WaitsForALockWithoutACoreAndUntilItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, lock := NewPool(1, 1<<20), make(chan struct{}, 1)
		lock <- struct{}{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		ctx, b := p.Open(ctx, "")
		const waiting = 2 * begunPerCore
		ended := make(chan error, waiting)
		for range waiting {
			turn := b.Turn(ctx)
			go func() { ended <- errors.Join(turn.Begin(), turn.Lock(lock)) }()
			synctest.Wait()
		}
		if waited, err := compute(t.Context(), p, "", slice/2); waited != 0 || err != nil {
			t.Errorf("another request has waited %v; error %v", waited, err)
		}
		for range waiting {
			if err := <-ended; !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the wait ended with %v", err)
			}
		}
	})
}

const mib = 1 << 20

// respond loads a response in pieces, and sends it to a client that reads it in a moment, or never.
func respond(ctx context.Context, p *Pool, key string, bytes int, reads bool) error {
	ctx, b := p.Open(ctx, key)
	defer b.Close()
	turn := b.Turn(ctx)
	err := turn.Begin()
	for ; bytes > 0 && err == nil; bytes -= 64 << 10 {
		<-time.After(time.Microsecond)
		err = errors.Join(turn.Hold(64<<10), turn.Step())
	}
	turn.End(err == nil)
	if err != nil {
		return err
	}
	client, w := io.Pipe()
	if reads {
		time.AfterFunc(10*time.Millisecond, func() { _, _ = client.Read(make([]byte, 1)) })
	}
	_, err = b.Send(ctx, w, []byte{0}, func() { _ = client.Close() })
	return err
}

func TestHold_LargeResponsesTakeTurnsWithinTheBound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(8, 256*mib)
		var all sync.WaitGroup
		for i := range 40 {
			all.Go(func() {
				if err := respond(t.Context(), p, []string{"a", "b", "c", "d"}[i%4], 64*mib, true); err != nil {
					t.Errorf("request %d: %v", i, err)
				}
			})
		}
		for range 500 {
			<-time.After(time.Millisecond)
			if n := p.Usage().Bytes; n > 384*mib {
				t.Errorf("responses have %d bytes", n)
			}
		}
		all.Wait()
		if err := respond(t.Context(), p, "a", 129*mib, true); err == nil || api.ProblemOf(err).Status != http.StatusBadRequest {
			t.Errorf("a response above the limit: %v", err)
		}
		if u := p.Usage(); u != (Usage{}) {
			t.Errorf("%+v is left", u)
		}
	})
}

func TestSend_ClientsThatDoNotReadKeepNoOthersOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(2, 256*mib)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		var all sync.WaitGroup
		for range 40 {
			all.Go(func() { _ = respond(ctx, p, "greedy", 60*mib, false) })
		}
		for _, c := range []struct {
			after, most time.Duration
			key         string
			bytes       int
		}{
			{time.Second, time.Second / 10, "other", 64 * mib},
			{0, time.Second / 10, "greedy", smallBytes},
			{10 * time.Second, stall, "greedy", 64 * mib},
		} {
			<-time.After(c.after)
			start := time.Now()
			if err := respond(ctx, p, c.key, c.bytes, true); err != nil || time.Since(start) > c.most {
				t.Errorf("%d bytes for %s took %v; error %v", c.bytes, c.key, time.Since(start), err)
			}
		}
		all.Wait() // The deadline ends the clients whose memory was not needed.
	})
}

func TestSend_WaitsForASlowClientWhileThereIsRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		start := time.Now()
		if err := respond(ctx, NewPool(1, 256*mib), "", 64*mib, false); err == nil || time.Since(start).Round(time.Second) != 30*time.Second {
			t.Errorf("the response ended after %v with %v", time.Since(start), err)
		}
	})
}

func TestTurn_WorkInTheBackgroundRestsOnlyWhileRequestsWait(t *testing.T) {
	t.Parallel()
	for requests, want := range map[int]time.Duration{0: 0, 1: 0, 3: 10 * slice} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPool(1, 1<<20)
			var all sync.WaitGroup
			for range requests {
				all.Go(func() { _, _ = compute(t.Context(), p, "key", time.Second) })
			}
			synctest.Wait()

			turn, began := p.Background(t.Context()), time.Now()
			for range 10 * yieldSteps {
				if err := turn.Step(); err != nil {
					t.Fatal(err)
				}
			}
			if rested := time.Since(began); rested != want {
				t.Errorf("beside %d requests for one core, the work rests for %v, want %v", requests, rested, want)
			}
			all.Wait()
		})
	}
}
