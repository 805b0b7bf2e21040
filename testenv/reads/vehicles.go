package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
)

// vehicles is a collection of moving GeoJSON points, with as many items as the catalogue.
const vehicles = "vehicles"

// vehicleAt returns the ingest line that puts vehicle n at a location.
func vehicleAt(n int, at place) string {
	point := object{"type": "Point", "coordinates": []float64{at.Lng, at.Lat}}
	return encode(object{"kind": "item", "collection": vehicles, "id": fmt.Sprint("v", n), "location": point})
}

func nearestVehicles(r *rand.Rand, _ *catalogue) (ours, theirs request) {
	at := drawPlace(r)
	feed := page("/feed", "collection", vehicles, "near", fmt.Sprint(at.Lat, ",", at.Lng), "order", "near")
	return feed, feed
}

func (t *tidal) loadVehicles(ctx context.Context) error {
	if _, err := t.do(ctx, http.MethodPut, "/collections/"+vehicles, "application/json", strings.NewReader("{}")); err != nil {
		return err
	}

	r := rand.New(rand.NewPCG(9, 10))
	if err := t.ingest(ctx, len(t.data.items), func(n int) string { return vehicleAt(n, drawPlace(r)) }); err != nil {
		return err
	}
	return settle(ctx, t, 2*time.Second)
}

// moveVehicles moves count random vehicles.
func (t *tidal) moveVehicles(ctx context.Context, count int) error {
	// With a fixed seed, a run on reused data would write the locations that the vehicles already have.
	r := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	return t.ingest(ctx, count, func(int) string { return vehicleAt(r.IntN(len(t.data.items)), drawPlace(r)) })
}

// readAfterWrites is like bench.read, but calls s.write before each request. It counts only the CPU time during
// the requests.
func readAfterWrites(ctx context.Context, s side, first int, d time.Duration) (u usage, _ error) {
	for end := time.Now().Add(d); u.requests == 0 || time.Now().Before(end); u.requests++ {
		if err := s.write(ctx); err != nil {
			return u, err
		}

		before, err := s.server.used()
		if err != nil {
			return u, err
		}
		if err := s.server.send(ctx, s.request(first+u.requests)); err != nil {
			return u, err
		}
		after, err := s.server.used()
		if err != nil {
			return u, err
		}
		u.used += after - before
	}
	return u, nil
}
