package site

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/site/shop"
)

const (
	readEvery = time.Second / 20
	// shopperPatience is longer than the members' own timeouts, which give more informative errors.
	shopperPatience = time.Minute
)

// A kind is a request type in the large site's workload.
type kind struct {
	name   string
	signal bool // otherwise it is a read
	send   func(*shopper) error
}

// A shopper performs one kind of request and records any problems with the responses.
type shopper struct {
	*large
	ctx    context.Context
	random *rand.Rand
	outcome
}

// Names of the request kinds that search for a known item's title with a scoped token.
const (
	findUnchanged = "scoped, unchanged item"
	findRepriced  = "scoped, repriced item"
)

func largeReads() (kinds []kind) {
	for _, read := range shop.Reads {
		kinds = append(kinds, kind{name: read.Name, send: func(s *shopper) error {
			_, err := s.read(read.Path(s.shop, s.random), s.backendKey.secret)
			return err
		}})
	}
	return append(kinds,
		kind{name: "scrolling", send: (*shopper).scrollWithImpressions},
		kind{name: "small collection", send: (*shopper).readSmallCollection},
		kind{name: "scoped feed", send: (*shopper).readScopedFeed},
		kind{name: findUnchanged, send: func(s *shopper) error { return s.findFromPage(false) }},
		kind{name: findRepriced, send: func(s *shopper) error { return s.findFromPage(true) }},
	)
}

func largeSignals() []kind {
	return []kind{
		{name: "signal of the Go client", signal: true, send: (*shopper).signalFromBackend},
		{name: "signal with an event id", signal: true, send: (*shopper).signalWithEventID},
		{name: "signal of a page", signal: true, send: (*shopper).signalFromPage},
	}
}

// arrive generates open-loop load until ctx is done. It starts one request per interval, cycling through
// kinds, without waiting for responses.
func (l *large) arrive(ctx context.Context, requests *sync.WaitGroup, interval time.Duration, kinds []kind) {
	began := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		due := began.Add(time.Duration(n) * interval)
		if client.Sleep(ctx, time.Until(due)) == nil {
			requests.Go(func() { l.serve(kinds[n%len(kinds)], rand.New(rand.NewPCG(uint64(interval), uint64(n)))) })
		}
	}
}

// sendFirstReads sends each kind of read once, one after the other.
func (l *large) sendFirstReads() {
	random := rand.New(rand.NewPCG(1, 2))
	for _, k := range largeReads() {
		l.serve(k, random)
	}
}

// serve performs k once, and records the outcome under the phase in which it started.
func (l *large) serve(k kind, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(l.t.Context(), shopperPatience)
	defer cancel()

	s := &shopper{large: l, ctx: ctx, random: random, outcome: outcome{phase: l.tally.phase(), kind: k.name, signal: k.signal}}
	began := time.Now()
	s.err = k.send(s)
	s.took = time.Since(began)
	l.tally.add(s.outcome)
}

// page holds the fields that feed and search responses have in common.
type page struct {
	Results  []pageItem
	Order    string
	Degraded bool
	Next     string
}

type pageItem struct{ ID string }

func (s *shopper) read(path, token string) (p page, err error) {
	r := request{method: http.MethodGet, path: path, token: token, result: &p}
	if err := s.balancer.send(s.ctx, r); err != nil {
		return p, err
	}

	s.degraded = s.degraded || p.Degraded
	s.impersonal = s.impersonal || (namesUser(path) && p.Order != "personal")
	return p, nil
}

// namesUser reports whether path requests a personalized feed.
func namesUser(path string) bool {
	u, err := url.Parse(path)
	return err == nil && u.Query().Has("user")
}

// scrollWithImpressions reads two pages of a personalized feed, sending impressions for the first before it
// fetches the second.
func (s *shopper) scrollWithImpressions() error {
	user := s.shop.User(s.random)
	first, err := s.read(shop.Path("/feed", "user", user, "limit", "5"), s.backendKey.secret)
	if err != nil || first.Next == "" {
		return err
	}

	var impressions []api.Signal
	for _, item := range first.Results {
		impressions = append(impressions, api.Signal{Item: item.ID, Signal: "shown", User: user, Key: eventID()})
	}
	if err := s.balancer.send(s.ctx, s.postEvents(impressions...)); err != nil {
		return err
	}

	_, err = s.read(shop.Path("/feed", "user", user, "limit", "5", "next", first.Next), s.backendKey.secret)
	return err
}

func (s *shopper) readSmallCollection() error {
	names := []string{archive, plainCollection(s.random.IntN(plainCollections))}
	path := shop.Path("/search", "collection", names[s.random.IntN(len(names))], "q", furniture[0], "filter", "price:1..")
	_, err := s.read(path, s.backendKey.secret)
	return err
}

// token returns a scoped token that restricts user to items in stock.
func (s *shopper) token(user string) (string, error) {
	return s.pageToken(api.Scope{Collections: []string{shop.Collection}, User: user, Filter: "stocked:true"})
}

func (s *shopper) readScopedFeed() error {
	user := s.shop.User(s.random)
	token, err := s.token(user)
	if err != nil {
		return err
	}
	_, err = s.read(shop.Path("/feed", "user", user), token)
	return err
}

// findFromPage searches for an in-stock item's title with a scoped token. changes selects whether to pick an
// item that the import reprices.
func (s *shopper) findFromPage(changes bool) error {
	n := s.shop.Any(s.random)
	for repriced(n) != changes || !shop.ItemAt(n).Stocked {
		n = s.shop.Any(s.random)
	}
	item := shop.ItemAt(n)

	token, err := s.token(s.shop.User(s.random))
	if err != nil {
		return err
	}
	found, err := s.read(shop.Path("/search", "q", item.Title, "match", "all", "limit", "100"), token)
	s.missed = err == nil && !slices.Contains(found.Results, pageItem{item.ID})
	return err
}

func (s *shopper) signalFromBackend() error {
	// The Go client would wait for the only member to return, and then send the whole backlog of signals at
	// once.
	if len(s.balancer.readyMembers()) == 0 {
		return errNoMember
	}

	signal := client.Signal{Item: s.shop.Popular(s.random), Type: "view", User: s.shop.User(s.random)}
	_, err := s.collection(shop.Collection).AddSignals(s.ctx, []client.Signal{signal})
	return err
}

func (s *shopper) signalWithEventID() error {
	signal := api.Signal{Item: s.shop.Popular(s.random), Signal: "view", User: s.shop.User(s.random), Key: eventID()}
	return s.balancer.send(s.ctx, s.postEvents(signal))
}

func (s *shopper) signalFromPage() error {
	token, err := s.token(s.shop.User(s.random))
	if err != nil {
		return err
	}
	signal := api.Signal{Item: s.shop.Popular(s.random), Signal: click}
	return s.balancer.send(s.ctx, request{method: http.MethodPost, path: "/signals", token: token, body: signal})
}
