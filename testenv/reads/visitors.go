package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"

	"golang.org/x/sync/errgroup"
)

// itemsPerVisitor sets the number of first-time visitors: one per this many items.
const itemsPerVisitor = 50

func (c *catalogue) visitors() int { return len(c.items) / itemsPerVisitor }

// visitorViews gives each visitor one to three items that no other user has viewed, so collaborative filtering
// finds nothing for them.
func (c *catalogue) visitorViews() (views []view, _ error) {
	var unviewed []int
	for n, score := range c.scores {
		if score == 0 {
			unviewed = append(unviewed, n)
		}
	}

	for visitor := range c.visitors() {
		for range 1 + visitor%3 {
			if len(views) == len(unviewed) {
				return nil, fmt.Errorf("only %d items have no views, which is too few for %d visitors; lower -signals", len(unviewed), c.visitors())
			}
			views = append(views, view{user: visitor, item: unviewed[len(views)]})
		}
	}
	return views, nil
}

func visitorFeed(r *rand.Rand, c *catalogue) request {
	return page("/feed", "user", fmt.Sprint("visitor", r.IntN(c.visitors())))
}

// eightBoosts returns query parameters with eight boosts, the most that a request allows. The boosts are mild and
// overlap, so items with many different combinations of them compete for the first page.
func eightBoosts(r *rand.Rand) url.Values {
	return url.Values{"boost": {
		"rating>=5^1.2", "rating:3..7^1.1", "price<250^1.3", "price:100..400^1.1", "genre:g0|g2|g4|g6^1.2", "genre:g0|g1|g5^0.9",
		fmt.Sprintf("category:c%d^1.5", r.IntN(categories)), fmt.Sprintf("brand:b%d^0.8", r.IntN(10)),
	}}
}

// loadVisitors adds the embeddings, visitors and shoppers to each running Tidal.
func (b *bench) loadVisitors(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, t := range []*tidal{b.tidal, b.former} {
		if t != nil {
			group.Go(func() error { return t.once(ctx, "visitors", t.loadVisitors) })
			group.Go(func() error { return t.once(ctx, "shoppers", t.loadShoppers) })
		}
	}
	return group.Wait()
}

// loadShoppers adds as many shoppers as there are visitors. Each views a few rarely viewed items, so their
// neighbours fill a home page but not a category page. The catalogue's own users have enough neighbours for both.
func (t *tidal) loadShoppers(ctx context.Context) error {
	const viewsEach, rarelyViewed = 5, 2

	var rare []string
	for n, score := range t.data.scores {
		if 0 < score && score <= rarelyViewed {
			rare = append(rare, t.data.items[n].ID)
		}
	}
	if len(rare) == 0 {
		return errors.New("no item is rarely viewed; lower -signals")
	}

	return t.ingest(ctx, viewsEach*t.data.visitors(), func(i int) string {
		return fmt.Sprintf(`{"kind":"signal","item":%q,"signal":"view","user":"shopper%d"}`, rare[i%len(rare)], i/viewsEach)
	})
}

func (t *tidal) loadVisitors(ctx context.Context) error {
	views, err := t.data.visitorViews()
	if err != nil {
		return err
	}
	if err := t.ingest(ctx, len(views), func(i int) string {
		return fmt.Sprintf(`{"kind":"signal","item":%q,"signal":"view","user":"visitor%d"}`, t.data.items[views[i].item].ID, views[i].user)
	}); err != nil {
		return err
	}

	return t.once(ctx, "vectors", t.loadVectors)
}
