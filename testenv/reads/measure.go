package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/testenv/gauge"
)

// warmRequests is the number of warm-up requests sent to each server before a row is measured.
const warmRequests = 100

// visitorRequests is the number of distinct requests in a row that needs visitors. All are sent once as a warm-up.
const visitorRequests = 300

// server is Tidal or a peer.
type server interface {
	// send sends a request and reads the response, failing if it is an error.
	send(context.Context, request) error
	// ids sends a request and returns the item ids in the response.
	ids(context.Context, request) ([]string, error)
	// used returns the server's total CPU time so far.
	used() (time.Duration, error)
}

// side is one side of a comparison: a server and its version of a row's requests.
type side struct {
	server   server
	requests []request
	// fresh returns a request that the server has not seen. If it is set, measurements use it instead of requests.
	fresh func() request
	// write, if set, runs before each measured request.
	write func(context.Context) error
}

// request returns the nth request.
func (s side) request(n int) request {
	if s.fresh != nil {
		return s.fresh()
	}
	return s.requests[n%len(s.requests)]
}

// sides warms up and returns the servers to compare for r: Tidal, and the peer if it is running. note
// summarizes their results.
func (b *bench) sides(ctx context.Context, r row) (sides []side, note string, err error) {
	if r.peer == peerPgvector {
		return b.vectorSides(ctx, r.cold)
	}
	ours, theirs := side{server: b.tidal}, side{}
	switch {
	case r.needsVisitors:
		err = b.loadVisitors(ctx)
	case r.groups && b.meili != nil:
		err = b.meili.loadByBrand(ctx, b.data)
	case r.peer == peerBare && b.smaller == 0:
		err = b.startBareHandler(ctx, page("/feed"))
	case r.peer == peerUnruled:
		err = b.setRules(ctx)
	case r.moves > 0:
		err = b.tidal.once(ctx, vehicles, b.tidal.loadVehicles)
		ours.write = func(ctx context.Context) error { return b.tidal.moveVehicles(ctx, r.moves) }
	}
	if err != nil {
		return nil, "", err
	}

	random := rand.New(rand.NewPCG(7, 8))
	for range rowRequests {
		our, their := r.ask(random, b.data)
		ours.requests, theirs.requests = append(ours.requests, our), append(theirs.requests, their)
	}
	switch {
	case r.peer == peerMeilisearch && b.meili != nil:
		theirs.server = b.meili
	case r.peer == peerPostgres && b.postgres != nil:
		theirs.server = b.postgres
	case r.peer == peerBare && b.bare != nil:
		theirs.server = b.bare
	case r.peer == peerFormer && b.former != nil:
		theirs.server = b.former
	case slices.Contains([]string{peerUnsteered, peerEstablished, peerUnmoved, peerSeparate, peerItemFacets, peerUnruled}, r.peer) && b.smaller == 0:
		theirs.server = b.tidal
	}
	sides = []side{ours}
	if theirs.server != nil {
		sides = append(sides, theirs)
	}

	warm := warmRequests
	if b.warm {
		warm = rowRequests
	}

	// A visitor's first request loads postings and embeddings, which would penalize whichever side sent it.
	if r.needsVisitors && !r.cold {
		warm = visitorRequests
		for i := range sides {
			sides[i].requests = sides[i].requests[:warm]
		}
	}

	// Report the mean result count, to expose responses that are only cheap because they are empty.
	var means []string
	for _, s := range sides {
		results := 0
		for _, request := range s.requests[len(s.requests)-warm:] {
			ids, err := s.server.ids(ctx, request)
			if err != nil {
				return nil, "", err
			}
			results += len(ids)
		}
		means = append(means, fmt.Sprintf("%.1f", float64(results)/float64(warm)))
	}
	return sides, strings.Join(means, ", "), nil
}

// measure benchmarks r and returns its table cells.
func (b *bench) measure(ctx context.Context, r row) (string, error) {
	sides, note, err := b.sides(ctx, r)
	if err != nil {
		return "", err
	}
	if b.small != nil {
		smaller, its, err := b.small.sides(ctx, r)
		if err != nil {
			return "", err
		}
		sides, note, r.peer = append(sides, smaller...), note+", "+its, peerSmaller
	}
	costs, perSignal := make([][]float64, len(sides)), make([]time.Duration, len(sides))
	for i, s := range sides {
		if err := settle(ctx, s.server, 250*time.Millisecond); err != nil {
			return "", err
		}
		perSignal[i], err = b.signalCost(ctx, s.server)
		if err != nil {
			return "", err
		}
	}
	for round := range b.rounds {
		for turn := range sides {
			i := (round + turn) % len(sides) // alternate which side goes first
			u, err := b.read(ctx, sides[i], round*len(sides[i].requests)/b.rounds, b.turn)
			if err != nil {
				return "", err
			}
			costs[i] = append(costs[i], u.perRequest(perSignal[i]))
		}
	}
	if b.pprofs != "" {
		if err := b.profile(ctx, r.name, sides[0]); err != nil {
			return "", err
		}
	}
	if len(sides) == 1 {
		return fmt.Sprintf("%.0f µs | %s | skipped | | %s", gauge.Median(costs[0]), r.peer, note), nil
	}
	var ratios []float64
	for round := range b.rounds {
		ratios = append(ratios, costs[0][round]/costs[1][round])
	}
	return fmt.Sprintf("%.0f µs | %s | %.0f µs | %.2f [%.2f–%.2f] | %s", gauge.Median(costs[0]), r.peer, gauge.Median(costs[1]),
		gauge.Median(ratios), slices.Min(ratios), slices.Max(ratios), note), nil
}

// usage is a server's CPU time and request counts for one turn.
type usage struct {
	used              time.Duration
	requests, signals int
}

// perRequest returns the CPU microseconds per request, after subtracting perSignal for each background
// signal.
func (u usage) perRequest(perSignal time.Duration) float64 {
	return (u.used - time.Duration(u.signals)*perSignal).Seconds() * 1e6 / float64(u.requests)
}

// during measures s while work runs. If s is Tidal, it also writes signals in the background.
func (b *bench) during(ctx context.Context, s server, work func() (requests int, err error)) (u usage, err error) {
	before, err := s.used()
	if err != nil {
		return u, err
	}
	var writer errgroup.Group
	done := make(chan struct{})
	if t, ok := s.(*tidal); ok && b.rate > 0 {
		writer.Go(func() (err error) {
			u.signals, err = t.writeSignals(ctx, t.data, b.rate, done)
			return err
		})
	}
	u.requests, err = work()
	close(done)
	if err := errors.Join(err, writer.Wait()); err != nil {
		return u, err
	}
	after, err := s.used()
	u.used = after - before
	return u, err
}

// read sends requests sequentially for d, starting at index first.
func (b *bench) read(ctx context.Context, s side, first int, d time.Duration) (usage, error) {
	if s.write != nil {
		return readAfterWrites(ctx, s, first, d)
	}
	return b.during(ctx, s.server, func() (n int, err error) {
		for end := time.Now().Add(d); err == nil && (n == 0 || time.Now().Before(end)); n++ {
			err = s.server.send(ctx, s.request(first+n))
		}
		return n, err
	})
}

// signalCost returns the CPU time per signal with no reads running, or 0 for a server that receives no
// signals.
func (b *bench) signalCost(ctx context.Context, s server) (time.Duration, error) {
	if _, ok := s.(*tidal); !ok || b.rate == 0 {
		return 0, nil
	}
	u, err := b.during(ctx, s, func() (int, error) { return 0, pause(ctx, 2*b.turn) })
	if err != nil || u.signals == 0 {
		return 0, err
	}
	return u.used / time.Duration(u.signals), nil
}

// settle waits until s has been nearly idle for window, meaning that background work such as compaction has
// finished.
func settle(ctx context.Context, s server, window time.Duration) error {
	return until(ctx, 10*time.Minute, func() error {
		before, err := s.used()
		if err := errors.Join(err, pause(ctx, window)); err != nil {
			return fatal{err}
		}
		after, err := s.used()
		if err == nil && after-before > window/25 {
			err = fmt.Errorf("the server does not come to rest: it used %v in %v", after-before, window)
		}
		return err
	})
}

// profile writes a CPU profile of Tidal serving s's requests, separately from the timed runs.
func (b *bench) profile(ctx context.Context, name string, s side) error {
	const seconds = 3
	var reader errgroup.Group
	reader.Go(func() error {
		_, err := b.read(ctx, s, 0, seconds*time.Second)
		return err
	})
	profile, err := b.tidal.metrics.call(ctx, request{path: fmt.Sprint("/debug/pprof/profile?seconds=", seconds)})
	if err := errors.Join(err, reader.Wait(), os.MkdirAll(b.pprofs, 0o755)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.pprofs, name+".pprof"), profile, 0o644)
}
