//go:build soak && linux

package cluster

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

var liveKeys = flag.Int("keys", 17_000_000, "how many idempotency keys BenchmarkCostOfKeys stores")

// BenchmarkCostOfKeys compares the processor time of keyed writes on a member that has the keys of a busy day with that on a member
// that began without keys. The time includes the flushes and compactions between the rounds.
//
//	go test -tags soak -run none -bench CostOfKeys -benchtime 1x -timeout 30m -v ./testenv/cluster
func BenchmarkCostOfKeys(b *testing.B) {
	full, empty := newKeyedLoad(b), newKeyedLoad(b)
	const parts = 4
	for part := range parts {
		full.send(*liveKeys/parts, 4000, 2)
		_, memory := usage(b, full.pid)
		b.Logf("%d keys: memory %d MiB, disk %d MiB", (part+1)**liveKeys/parts, memory>>20, size(full.dir)>>20)
	}
	full.awaitIdle()

	for _, load := range []struct{ signals, inRequest, clients int }{{30_000, 1, 64}, {100_000, 100, 8}} {
		var ratios []float64
		var fullTotal, emptyTotal time.Duration
		for range costRounds {
			fullBefore, emptyBefore := full.processor(), empty.processor()
			full.send(load.signals, load.inRequest, load.clients)
			empty.send(load.signals, load.inRequest, load.clients)
			withKeys, without := full.processor()-fullBefore, empty.processor()-emptyBefore

			ratios = append(ratios, withKeys.Seconds()/without.Seconds())
			fullTotal += withKeys
			emptyTotal += without
		}
		_, spread := quartiles("%.2f", ratios)
		b.Logf("%d keyed signals in a request: %s for each, %.2f times the cost without live keys; rounds %s",
			load.inRequest, fullTotal/time.Duration(costRounds*load.signals), fullTotal.Seconds()/emptyTotal.Seconds(), spread)
	}
}

// keyedLoad sends signals with new keys to a cluster of one member.
type keyedLoad struct {
	b    *testing.B
	url  string
	dir  string
	pid  int
	http http.Client
	sent atomic.Int64
}

func newKeyedLoad(b *testing.B) *keyedLoad {
	c := Start(b, Binary(b), Options{Nodes: 1, Args: patient()})
	m := c.Members[0]
	return &keyedLoad{b: b, url: m.HTTP + "/signals", dir: m.Dir, pid: c.pid(m.Name), http: http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
}

func (l *keyedLoad) processor() time.Duration {
	used, _ := usage(l.b, l.pid)
	return used
}

// awaitIdle waits for the compactions that the load has left behind.
func (l *keyedLoad) awaitIdle() {
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for before := time.Duration(0); l.processor()-before > 50*time.Millisecond; <-tick.C {
		before = l.processor()
	}
}

func (l *keyedLoad) send(signals, inRequest, clients int) {
	var senders errgroup.Group
	senders.SetLimit(clients)
	for range signals / inRequest {
		senders.Go(func() error { return l.request(inRequest) })
	}
	if err := senders.Wait(); err != nil {
		l.b.Fatal(err)
	}
}

func (l *keyedLoad) request(signals int) error {
	body := []byte{'['}
	for range signals {
		n := l.sent.Add(1)
		body = fmt.Appendf(body, `{"item":"film-%d","signal":"view","key":"event-%d"},`, n%1000, n)
	}
	body[len(body)-1] = ']'

	resp, err := l.http.Post(l.url, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(resp.Body)
	if !bytes.Contains(text, []byte(`"refused":[]`)) {
		err = fmt.Errorf("%s: %.300s", resp.Status, text)
	}
	return errors.Join(err, resp.Body.Close())
}
