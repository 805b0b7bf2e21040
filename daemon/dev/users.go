package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	users     = 500
	userViews = 20 // films that each has seen
	userBatch = 4000
)

// drawUsers makes up users u1, u2, … who prefer two genres each: of every five films that they have seen, four are of
// these. Well-known films are seen more often. The result is the same in every run.
func drawUsers(films []film) []api.Signal {
	genres := map[string][]film{}
	var all []film
	for _, f := range films {
		if f.Votes > 0 {
			all = append(all, f)
			if f.Genre != "" {
				genres[f.Genre] = append(genres[f.Genre], f)
			}
		}
	}
	maps.DeleteFunc(genres, func(_ string, films []film) bool { return len(films) < 2*userViews })
	names := slices.Sorted(maps.Keys(genres))
	for _, films := range append(slices.Collect(maps.Values(genres)), all) {
		slices.SortFunc(films, func(a, b film) int { return cmp.Or(cmp.Compare(b.Votes, a.Votes), cmp.Compare(a.ID, b.ID)) })
	}
	r := rand.New(rand.NewPCG(1, 2))
	var views []api.Signal
	for u := range users {
		first := r.IntN(len(names))
		second := (first + 1 + r.IntN(len(names)-1)) % len(names)
		seen := map[string]bool{}
		for len(seen) < userViews {
			from := all
			if len(seen)%5 > 0 {
				from = genres[names[[]int{first, second}[len(seen)%2]]]
			}
			f := from[int(float64(len(from))*r.Float64()*r.Float64())]
			if !seen[f.ID] {
				seen[f.ID] = true
				views = append(views, api.Signal{Item: f.ID, Signal: "view", User: fmt.Sprintf("u%d", u+1)})
			}
		}
	}
	return views
}

// sendUsers sends the views of the users that drawUsers makes up. A key makes each batch count once.
func (c *client) sendUsers(ctx context.Context, url string, films []film) error {
	views := drawUsers(films)
	for i := range views {
		views[i].Key = fmt.Sprintf("tidald dev %d", i)
	}
	for batch := range slices.Chunk(views, userBatch) {
		if err := c.do(ctx, http.MethodPost, url+"/signals", batch, nil); err != nil {
			return fmt.Errorf("views of %s: %w", batch[0].User, err)
		}
	}
	return nil
}

// repeatWhile repeats a request while it is refused with code, for at most readyWithin.
func (c *client) repeatWhile(ctx context.Context, code api.Code, method, url string) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	for {
		err := c.do(ctx, method, url, nil, nil)
		if p, refused := errors.AsType[*api.Problem](err); !refused || p.Code != code {
			return err
		}
		if !beat.Sleep(ctx, pollEvery) {
			return err
		}
	}
}
