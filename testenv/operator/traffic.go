package operator

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// intensity is how much is written through each member.
type intensity struct {
	clients int
	pause   time.Duration // the delay between one client's writes
	bytes   int           // the item size
	// paced counts the time of a write as part of the pause, so that slow writes do not lower the load.
	paced bool
}

var (
	lightTraffic = intensity{clients: 1, pause: 250 * time.Millisecond}
	heavyTraffic = intensity{clients: 1, pause: 250 * time.Millisecond, bytes: 10 << 10}
	// steadyTraffic is about 20 kB a second through each member.
	steadyTraffic = intensity{clients: 2, pause: 2 * time.Second, bytes: 15_000, paced: true}
	// bulkTraffic is about 240 kB a second through each member.
	bulkTraffic = intensity{clients: 10, pause: 2 * time.Second, bytes: 36_000, paced: true}
)

// sample is the outcome of one write of the traffic.
type sample struct {
	through      *machine
	began        time.Time
	took         time.Duration
	acknowledged bool
}

// traffic is the clients that write through every member in the background. They keep their connections, and overwrite their
// items, which are not in the ledger.
type traffic struct {
	c       *cluster
	current intensity
	heavy   bool               // it has made the logs long
	cancel  context.CancelFunc // nil if no clients are running
	clients sync.WaitGroup

	mu      sync.Mutex
	samples []sample
}

// start replaces the running clients, unless they have this intensity.
func (tr *traffic) start(level intensity) {
	if tr.cancel != nil && tr.current == level {
		return
	}
	tr.stop()

	ctx, cancel := context.WithCancel(tr.c.t.Context())
	tr.cancel = cancel
	tr.current = level
	tr.heavy = tr.heavy || level.bytes > 0
	for _, m := range tr.c.machines {
		for client := range level.clients {
			tr.clients.Go(func() { tr.write(ctx, m, client, level) })
		}
	}
}

func (tr *traffic) stop() {
	if tr.cancel != nil {
		tr.cancel()
		tr.clients.Wait()
		tr.cancel = nil
	}
}

// write is one client. It is on the network of the members, so it reaches those that the operator does not.
func (tr *traffic) write(ctx context.Context, m *machine, client int, level intensity) {
	transport := tr.c.transport(tr.c.site.Dial)
	defer transport.CloseIdleConnections()

	noise := rand.NewChaCha8([32]byte{byte(client)})
	content := make([]byte, level.bytes)
	pause := level.pause * time.Duration(client+1) / time.Duration(level.clients) // The clients do not write in step.
	for beat.Sleep(ctx, pause) {
		_, _ = noise.Read(content) // It never fails.
		body := map[string]string{
			"collection": bulky, "id": fmt.Sprint("traffic-", m.name, "-", client), "content": base64.StdEncoding.EncodeToString(content),
		}

		began := time.Now()
		r := tr.c.exchange(ctx, transport, http.MethodPost, tr.c.url(m)+"/items", body)
		if ctx.Err() != nil {
			return
		}

		tr.mu.Lock()
		tr.samples = append(tr.samples, sample{m, began, time.Since(began), r.succeeded()})
		tr.mu.Unlock()

		pause = level.pause
		if level.paced {
			pause = max(pause-time.Since(began), time.Millisecond)
		}
	}
}

// since returns the finished writes that began at or after a time.
func (tr *traffic) since(t time.Time) []sample {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(tr.samples), func(s sample) bool { return s.began.Before(t) })
}
