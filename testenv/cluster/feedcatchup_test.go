//go:build soak

package cluster

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// BenchmarkCatchingUp compares the p99 of writes, and of the time from a write to a low-latency consumer, with and without
// 100 consumers that catch up on the leader:
//
//	go test -tags soak -run none -bench CatchingUp -benchtime 1x ./testenv/cluster -figures
func BenchmarkCatchingUp(b *testing.B) {
	rounds, period := 2, 2*time.Second
	if *figures {
		rounds, period = 5, 2500*time.Millisecond
	}
	for range b.N {
		c := Start(b, Binary(b), Options{})
		healthy(c)
		l := catchUpLoad{b: b, c: c, member: c.Member(c.Leader()), period: period}
		from := l.newest()
		for n := range 200 {
			signals := make([]api.Signal, 500)
			for i := range signals {
				signals[i] = api.Signal{Item: fmt.Sprintf("item-%d", i), Signal: "view", User: fmt.Sprintf("user-%d", n)}
			}
			if _, err := c.Do(http.MethodPost, l.member, "/signals", signals, nil); err != nil {
				b.Fatal(err)
			}
		}
		// Each period with the consumers is compared with those before and after it.
		var writes, events []float64
		writeBefore, eventBefore := l.measure()
		for range rounds {
			stop := l.catchUp(from)
			write, event := l.measure()
			rate := stop()
			writeAfter, eventAfter := l.measure()
			b.Logf("p99 of writes %s (%s and %s without), of events %s (%s and %s); catching up at %.0f MB/s",
				write, writeBefore, writeAfter, event, eventBefore, eventAfter, rate)
			writes = append(writes, 2*float64(write)/float64(writeBefore+writeAfter))
			events = append(events, 2*float64(event)/float64(eventBefore+eventAfter))
			writeBefore, eventBefore = writeAfter, eventAfter
		}
		stop := l.catchUp(from)
		measured, cancel := context.WithTimeout(b.Context(), time.Second)
		<-measured.Done()
		cancel()
		b.Logf("without writes, catching up at %.0f MB/s; the goal for both ratios is at most 1.5", stop())
		slices.Sort(writes)
		slices.Sort(events)
		b.ReportMetric(writes[rounds/2], "write-p99-ratio")
		b.ReportMetric(events[rounds/2], "event-p99-ratio")
		c.Stop()
	}
}

// catchUpLoad is the clients of BenchmarkCatchingUp.
type catchUpLoad struct {
	b      *testing.B
	c      *Cluster
	member api.DevMember
	period time.Duration
}

func (l catchUpLoad) newest() string {
	var f api.Feed
	if err := l.c.Get(l.member, "/feeds/default", &f); err != nil {
		l.b.Fatal(err)
	}
	return f.Newest
}

// follow opens a stream, which ends with ctx.
func (l catchUpLoad) follow(ctx context.Context, query string) io.ReadCloser {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, l.member.HTTP+"/feeds/default/events?follow=true&"+query, nil)
	if err != nil {
		l.b.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		l.b.Fatalf("follow: %v, %v", resp, err)
	}
	return resp.Body
}

// catchUp starts 100 consumers. They only discard bytes, since they share the processors with the members. stop returns
// the megabytes that they have received a second.
func (l catchUpLoad) catchUp(after string) (stop func() float64) {
	ctx, cancel := context.WithCancel(l.b.Context())
	var consumers sync.WaitGroup
	var received atomic.Int64
	began := time.Now()
	for range 100 {
		body := l.follow(ctx, "after="+after)
		consumers.Go(func() {
			defer func() { _ = body.Close() }()
			n, _ := io.Copy(io.Discard, body) // ctx ends it
			if received.Add(n); ctx.Err() == nil {
				l.b.Error("the member ended a stream")
			}
		})
	}
	return func() float64 {
		cancel()
		consumers.Wait()
		return float64(received.Load()) / 1e6 / time.Since(began).Seconds()
	}
}

// measure has 4 clients write for a period, and returns the p99 of their writes and of the time until a low-latency
// consumer has them.
func (l catchUpLoad) measure() (write, event time.Duration) {
	ctx, cancel := context.WithTimeout(l.b.Context(), l.period+Budget())
	defer cancel()
	body := l.follow(ctx, "mode=low-latency&after="+l.newest())
	defer func() { _ = body.Close() }()
	var events []time.Duration
	var consumer, writers sync.WaitGroup
	consumer.Go(func() {
		for lines := bufio.NewScanner(body); lines.Scan(); {
			_, user, ok := bytes.Cut(lines.Bytes(), []byte(`"user":"`)) // the user is the time of the write
			if !ok {
				continue
			}
			user, _, _ = bytes.Cut(user, []byte(`"`))
			ns, err := strconv.ParseInt(string(user), 10, 64)
			if err != nil {
				return // the last write
			}
			events = append(events, time.Since(time.Unix(0, ns)))
		}
	})
	signal := func(user string) {
		if _, err := l.c.Do(http.MethodPost, l.member, "/signals", api.Signal{Item: "latency", Signal: "view", User: user}, nil); err != nil {
			l.b.Error(err)
		}
	}
	took, end := make([][]time.Duration, 4), time.Now().Add(l.period)
	for i := range took {
		writers.Go(func() {
			for start := time.Now(); start.Before(end); start = time.Now() {
				signal(strconv.FormatInt(start.UnixNano(), 10))
				took[i] = append(took[i], time.Since(start))
			}
		})
	}
	writers.Wait()
	signal("last")
	consumer.Wait()
	writes := slices.Concat(took...)
	if len(events) != len(writes) {
		l.b.Fatalf("the low-latency consumer has %d of %d writes", len(events), len(writes))
	}
	return p99(writes), p99(events)
}
