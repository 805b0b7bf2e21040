package data

import (
	"context"
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// Package httpd tests every parameter on a replicated collection. This test covers the work between the rounds of a sharded read.
func TestCoordinator_StopsWhenItsContextEnds(t *testing.T) {
	t.Parallel()
	testenv.Slow(t)
	p, errLate := newPair(t), errors.New("late")

	// read cancels the request at one of the coordinator's checks, and returns how many it has made.
	read := func(r SearchRequest, cancelAt int64) (int64, error) {
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		clock := &stepClock{expire: func() { cancel(errLate) }}
		clock.left.Store(cancelAt)

		ctx, b := p.entry.Open(stepping{ctx, clock})
		defer b.Close()
		r.Collection = "parts"
		_, _, err := p.entry.Search(ctx, r)
		return cancelAt - clock.left.Load(), err
	}

	const never, lateChecks = 1 << 40, 8
	var plain int64
	for range 2 { // The first read fills the caches.
		var err error
		plain, err = read(SearchRequest{Limit: pairItems}, never)
		if err != nil {
			t.Fatal(err)
		}
	}

	facets := []string{"brand", "price", "title"}
	for name, tc := range map[string]struct {
		request    SearchRequest
		addsChecks int64
	}{
		"diversity": {SearchRequest{Limit: pairItems, Diversity: query.Diversity{Attribute: "brand", Most: 1}}, pairItems},
		"fields":    {SearchRequest{Limit: pairItems, Page: Page{Fields: []string{"title"}}}, pairItems},
		"facets":    {SearchRequest{Limit: pairItems, Facets: facets}, int64(len(facets))},
	} {
		checks, err := read(tc.request, never)
		if err != nil || checks-plain < tc.addsChecks {
			t.Errorf("%s adds %d checks of the context, want at least %d; error: %v", name, checks-plain, tc.addsChecks, err)
			continue
		}

		at := checks - (tc.addsChecks+1)/2
		if made, err := read(tc.request, at); !errors.Is(err, errLate) || made-at > lateChecks {
			t.Errorf("%s: cancelled at check %d of %d, the read made %d and returned %v", name, at, checks, made, err)
		}
	}
}
