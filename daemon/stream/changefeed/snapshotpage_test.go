package changefeed_test

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// A snapshot discards the rows beyond its limit, and reads them again for the next page.
func TestReadPage_CountsEachInteractionTowardsTheLimit(t *testing.T) {
	t.Parallel()
	const users, items, limit = 30, 10, 25

	c := newCopier(t)
	defer c.close()
	for item := range items {
		id := fmt.Sprint("item", item)
		c.from.put(id)
		for user := range users {
			c.write(command.Signal{Item: id, Type: "view", User: fmt.Sprint("user", user), Milli: 1000})
		}
	}

	view := c.from.View()
	defer func() { _ = view.Close() }()
	lower, upper := entity.DataInteractions.Bounds(entity.DefaultCollection().ID)
	page, err := change.ReadPage(view, change.Range{Lower: lower, Upper: upper}, limit, 1<<20)
	if err != nil {
		t.Fatal(err)
	}

	if len(page.Pairs) != 3 || !page.More {
		t.Errorf("read %d histories of %d items for %d rows (more: %t), want 3 and more", len(page.Pairs), items, limit, page.More)
	}
}
