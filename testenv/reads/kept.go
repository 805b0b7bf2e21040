package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/testenv/site/shop"
)

// keptShop returns the catalogue for a data directory saved by testenv/site's large run.
func keptShop(dir string, items int) *catalogue {
	return &catalogue{kept: dir, shop: shop.Shop{Items: items}}
}

// shopRows returns the shop query types named in list, or all of them if list is empty.
func shopRows(list string) ([]row, error) {
	var all []row
	var names []string
	for _, read := range shop.Reads {
		names = append(names, read.Name)
		all = append(all, row{name: read.Name, peer: peerSmaller, ask: func(r *rand.Rand, c *catalogue) (ours, theirs request) {
			ours = request{path: read.Path(c.shop, r)}
			return ours, ours
		}})
	}
	if list == "" {
		return all, nil
	}

	var selected []row
	for name := range strings.SplitSeq(list, ",") {
		i := slices.Index(names, name)
		if i < 0 {
			return nil, fmt.Errorf("-rows has %q, which is none of %s", name, strings.Join(names, ", "))
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// awaitKept checks that a saved shop has the expected item count, and waits for background work such as
// migrating an older release's data.
func (t *tidal) awaitKept(ctx context.Context) error {
	items := t.data.shop.Items
	has := func(n int) error { return t.send(ctx, request{path: shop.Path("/items/" + shop.ID(n))}) }
	if err := has(items - 1); err != nil {
		return fmt.Errorf("%s lacks the last of %d items: %w", t.data.kept, items, err)
	}
	if has(items) == nil {
		return fmt.Errorf("%s has more than %d items", t.data.kept, items)
	}

	if err := t.indexed(ctx); err != nil {
		return err
	}
	return settle(ctx, t, 2*time.Second)
}
