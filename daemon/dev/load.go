package dev

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	loadCollection = "trailers"  // a sharded collection
	loadFeed       = "analytics" // a change feed with a checkpoint
	trailers       = 400         // number of items in loadCollection

	// The rates are averages in requests per second, for all clients together.
	writeRate = 8.0
	readRate  = 12.0
	// loadClients is the number of writers, and of readers. Each has one request in flight.
	loadClients = 4
	// loadTimeout is the request timeout. It is short, so that clients quickly fail over from a partitioned
	// member.
	loadTimeout = time.Second
	// stayFor is the average number of requests that a client sends before switching members. Switching lets
	// a restarted member regain its share of the traffic.
	stayFor = 20
)

// load generates the traffic for `tidald dev --load`: the sample users view films, read feeds and search, and
// a consumer reads a change feed. Failed requests are expected during drills, and are neither retried nor
// reported.
type load struct {
	client *client
	views  []api.Signal // from drawUsers; replaying them preserves each user's taste
	titles []string
	films  []film
}

// request is an HTTP request that any member can serve.
type request struct {
	method, path string
	body         any
}

func newLoad(c *client) (*load, error) {
	films, err := parseFilms(movies)
	if err != nil {
		return nil, err
	}
	l := &load{client: c, films: films, views: drawUsers(films)}
	for _, f := range films {
		if f.Title != "" {
			l.titles = append(l.titles, f.Title)
		}
	}
	return l, nil
}

// prepare creates the sharded collection, its items and the change feed. With --dir they may already exist,
// in which case the feed keeps its settings and checkpoint.
func (l *load) prepare(ctx context.Context) error {
	base := l.client.members[0].HTTP
	for path, body := range map[string]string{"/collections/" + loadCollection: `{"sharded":true}`, "/feeds/" + loadFeed: `{}`} {
		err := l.client.do(ctx, http.MethodGet, base+path, nil, nil)
		if isMissing(err) {
			err = l.client.do(ctx, http.MethodPut, base+path, json.RawMessage(body), nil)
		}
		if err != nil {
			return fmt.Errorf("create %s: %w", path, err)
		}
	}
	var items []map[string]string
	for i, f := range l.films[:trailers] {
		items = append(items, map[string]string{"collection": loadCollection, "id": trailerID(i), "title": f.Title + " (trailer)", "film": f.ID})
	}
	if err := l.client.do(ctx, http.MethodPost, base+"/items", items, nil); err != nil {
		return fmt.Errorf("write the items of %s: %w", loadCollection, err)
	}
	return nil
}

func trailerID(i int) string { return fmt.Sprintf("t%04d", i) }

// start launches the clients and the consumer. The returned function stops them and waits for them to exit.
func (l *load) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for i := range loadClients {
		wg.Go(func() { l.send(ctx, i, writeRate/loadClients, 0, l.write) })
		wg.Go(func() { l.send(ctx, i+1, readRate/loadClients, 17*time.Second, l.read) })
	}
	wg.Go(func() { l.consume(ctx) })
	return func() {
		cancel()
		wg.Wait()
	}
}

// send runs one client. It sends the requests that next generates at about rate per second until ctx ends,
// starting with the given member. phase shifts its traffic wave, so that reads and writes do not peak
// together.
func (l *load) send(ctx context.Context, member int, rate float64, phase time.Duration, next func() request) {
	members, start := l.client.members, time.Now()
	for {
		// Use less jitter than a Poisson process, whose noise would hide the wave at these rates.
		pause := (0.5 + rand.Float64()) / (rate * swell(time.Since(start)+phase))
		if !beat.Sleep(ctx, time.Duration(pause*float64(time.Second))) {
			return
		}
		r := next()
		reqCtx, cancel := context.WithTimeout(ctx, loadTimeout)
		err := l.client.do(reqCtx, r.method, members[member%len(members)].HTTP+r.path, r.body, nil)
		cancel()
		if err != nil || rand.N(stayFor) == 0 {
			member = (member + 1) % len(members)
		}
	}
}

// swell returns the rate multiplier at elapsed time t. It is between 0.5 and 1.5, and averages 1. The two
// waves have coprime periods, so that a five-minute chart does not repeat.
func swell(t time.Duration) float64 {
	turn := 2 * math.Pi * t.Seconds()
	return 1 + 0.35*math.Sin(turn/71) + 0.15*math.Sin(turn/19)
}

// write returns a random view of a film or a trailer. It never adds an item or a user, so the data does not
// grow.
func (l *load) write() request {
	view := pick(l.views)
	if rand.N(4) == 0 {
		view = api.Signal{Collection: loadCollection, Item: trailerID(rand.N(1 + rand.N(trailers))), Signal: "view"}
	}
	return request{http.MethodPost, "/signals", view}
}

// read returns a random read request, favouring the cheap kinds.
func (l *load) read() request {
	get := func(path string) request { return request{method: http.MethodGet, path: path} }
	switch n := rand.N(20); {
	case n < 7:
		return get("/items/" + pick(l.views).Item)
	case n < 13:
		return get("/feed?limit=10")
	case n < 15:
		return get("/feed?limit=10&user=" + pick(l.views).User)
	case n < 19:
		words := strings.Fields(pick(l.titles))
		return get("/search?limit=10&q=" + url.QueryEscape(strings.Join(words[:min(2, len(words))], " ")))
	default:
		return get("/feed?limit=10&collection=" + loadCollection)
	}
}

func pick[T any](from []T) T { return from[rand.N(len(from))] }
