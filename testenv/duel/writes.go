package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	keys        = 100_000 // of etcd, and items of Tidal
	connections = 16      // of all clients of etcd together

	// history is the number of signals that a collection gets before it is measured, so that its active users have long histories.
	history = 1_000_000
	// streamed is the number of signals in one turn of /ingest.
	streamed = 300_000
)

// writeDuel compares the cost of writes in two clusters, which run all the time and are loaded in turn.
type writeDuel struct {
	bin, dir string
	rounds   int
	load     time.Duration
	cache    string // see tidal
}

// side is one of the two clusters, with its load.
type side struct {
	name string
	pids []int
	load func() (turn, error)
}

// turn is the result of one load.
type turn struct {
	writes  int
	seconds float64
	took    []time.Duration // by each request
	// cpu is the servers' processor time in seconds up to their next turn, so that it includes the compactions that they have put off.
	cpu float64
}

func perCPU(t turn) float64    { return float64(t.writes) / t.cpu }
func cost(t turn) float64      { return t.cpu / float64(t.writes) }
func perSecond(t turn) float64 { return float64(t.writes) / t.seconds }

func p99(t turn) float64 {
	if len(t.took) == 0 {
		return 0
	}
	slices.Sort(t.took)
	return t.took[len(t.took)*99/100].Seconds()
}

// run prints the figures of docs/performance.md; rows names some of them, and is empty for all.
func (d *writeDuel) run(ctx context.Context, rows []string) error {
	tables := map[string]func(context.Context) error{
		"requests": d.requests,
		"users": func(ctx context.Context) error {
			return d.streams(ctx, catalogue{name: "with users", items: keys}, catalogue{name: "without users", items: keys, anonymous: true})
		},
		"items": func(ctx context.Context) error {
			return d.streams(ctx, catalogue{name: "a million items", items: 1_000_000}, catalogue{name: "10,000 items", items: 10_000})
		},
	}
	if len(rows) == 0 {
		rows = []string{"requests", "users", "items"}
	}
	for _, row := range rows {
		if tables[row] == nil {
			return fmt.Errorf("-rows %q: expected requests, users or items", row)
		}
	}
	var err error
	if d.dir, err = os.MkdirTemp("", "duel-"); err != nil {
		return err
	}
	defer os.RemoveAll(d.dir)
	if d.bin == "" {
		d.bin = d.dir
	}
	if err := errors.Join(build(ctx, d.bin, "etcd", "go.etcd.io/etcd/server/v3"), build(ctx, d.bin, "tidald", "")); err != nil {
		return err
	}
	for _, row := range rows {
		if err := tables[row](ctx); err != nil {
			return fmt.Errorf("%s: %w", row, err)
		}
	}
	return nil
}

// begin starts a cluster with the items and the history of a catalogue. The caller stops it.
func (d *writeDuel) begin(ctx context.Context, t *tidal, c catalogue) error {
	t.cache = d.cache
	dir, err := os.MkdirTemp(d.dir, "tidal-")
	if err == nil {
		err = t.start(ctx, d.bin, dir)
	}
	if err != nil {
		return err
	}
	return t.fill(ctx, c)
}

// requests compares requests with signals to the puts of as many clients of etcd.
func (d *writeDuel) requests(ctx context.Context) error {
	ours, theirs, c := &tidal{}, &etcd{}, catalogue{items: keys}
	defer ours.stop()
	if err := d.begin(ctx, ours, c); err != nil {
		return err
	}
	defer theirs.stop()
	if err := theirs.start(ctx, d.bin, d.dir); err != nil {
		return err
	}
	fmt.Print("| clients | signals in a request | per processor second | per second | p99 |\n|---:|---:|---|---|---|\n")
	for _, row := range []struct{ clients, signals int }{{1, 1}, {64, 1}, {256, 1}, {1024, 1}, {64, 16}} {
		if err := d.requestRow(ctx, ours, theirs, c, row.clients, row.signals); err != nil {
			return err
		}
	}
	return nil
}

// requestRow prints one row of requests. Both sides keep their connections from turn to turn.
func (d *writeDuel) requestRow(ctx context.Context, ours *tidal, theirs *etcd, c catalogue, clients, signals int) error {
	poster := newClient(clients)
	defer poster.CloseIdleConnections()
	var putters []*clientv3.Client
	for range min(connections, clients) {
		putter, err := dialEtcd(theirs.leader)
		if err != nil {
			return err
		}
		defer putter.Close()
		putters = append(putters, putter)
	}
	a, b, err := d.inTurn(
		side{"Tidal", ours.pids(), d.closedLoop(clients, signals, func(int) error {
			return call(ctx, poster, "POST", ours.leader+"/signals", c.request(signals), io.Discard)
		})},
		side{"etcd", theirs.pids(), d.closedLoop(clients, 1, func(client int) error {
			_, err := putters[client%len(putters)].Put(ctx, itemID(skewed(keys)), value)
			return err
		})})
	if err == nil {
		fmt.Printf("| %d | %d | %s | %s | %s |\n", clients, signals, ratio(a, b, perCPU), ratio(a, b, perSecond), ratio(a, b, p99))
	}
	return err
}

// streams compares the processor time of a signal through /ingest in two clusters.
func (d *writeDuel) streams(ctx context.Context, dear, cheap catalogue) error {
	var sides [2]side
	for i, c := range []catalogue{dear, cheap} {
		t := &tidal{ports: 10 * i}
		defer t.stop()
		if err := d.begin(ctx, t, c); err != nil {
			return err
		}
		sides[i] = side{c.name, t.pids(), func() (turn, error) {
			lines, began := c.signalLines(streamed), time.Now()
			err := t.ingest(ctx, lines)
			return turn{writes: streamed, seconds: time.Since(began).Seconds()}, err
		}}
	}
	a, b, err := d.inTurn(sides[0], sides[1])
	if err == nil {
		fmt.Printf("\nprocessor time of /ingest, %s to %s: %s\n", dear.name, cheap.name, ratio(a, b, cost))
	}
	return err
}

// inTurn loads each side once in each round, after a round that warms them up. It reports their totals on standard error.
func (d *writeDuel) inTurn(a, b side) (ofA, ofB []turn, err error) {
	var turns [2][]turn
	for range d.rounds + 1 {
		for i, s := range []side{a, b} {
			spent := cpu(s.pids)
			t, err := s.load()
			if err != nil {
				return nil, nil, fmt.Errorf("%s: %w", s.name, err)
			}
			quiet(s.pids)
			t.cpu = spent
			turns[i] = append(turns[i], t)
		}
	}
	for i, s := range []side{a, b} {
		for next, n := cpu(s.pids), d.rounds; n >= 0; n-- {
			turns[i][n].cpu, next = next-turns[i][n].cpu, turns[i][n].cpu
		}
		all := total(turns[i][1:])
		fmt.Fprintf(os.Stderr, "%s: %.0f writes per second, %.1f µs each, p99 %.1f ms\n", s.name, perSecond(all), 1e6*cost(all), 1e3*p99(all))
	}
	return turns[0][1:], turns[1][1:], nil
}

func total(turns []turn) (all turn) {
	for _, t := range turns {
		all = turn{all.writes + t.writes, all.seconds + t.seconds, append(all.took, t.took...), all.cpu + t.cpu}
	}
	return all
}

// ratio returns the ratio of a to b over all rounds, with the range of single rounds. A median would hide the rounds with a compaction.
func ratio(a, b []turn, of func(turn) float64) string {
	rounds := make([]float64, len(a))
	for i := range rounds {
		rounds[i] = of(a[i]) / of(b[i])
	}
	return fmt.Sprintf("%.2f [%.2f–%.2f]", of(total(a))/of(total(b)), slices.Min(rounds), slices.Max(rounds))
}

// closedLoop returns a load in which each client sends its next request when the last one was answered.
func (d *writeDuel) closedLoop(clients, writesEach int, send func(client int) error) func() (turn, error) {
	return func() (turn, error) {
		took, failed := make([][]time.Duration, clients), make([]error, clients)
		began := time.Now()
		var loading sync.WaitGroup
		for i := range clients {
			loading.Go(func() {
				for time.Since(began) < d.load && failed[i] == nil {
					sent := time.Now()
					failed[i] = send(i)
					took[i] = append(took[i], time.Since(sent))
				}
			})
		}
		loading.Wait()
		each := slices.Concat(took...)
		return turn{writes: len(each) * writesEach, seconds: time.Since(began).Seconds(), took: each}, errors.Join(failed...)
	}
}

// quiet returns when the processes have nothing left to do in the background, or after a minute.
func quiet(pids []int) {
	const step = 200 * time.Millisecond
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		before := cpu(pids)
		time.Sleep(step)
		if cpu(pids)-before < step.Seconds()/8 {
			return
		}
	}
}
