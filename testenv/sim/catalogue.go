package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
)

// The collection of a catalogue, and the numbers of its items and users.
const (
	catalogueName  = "catalogue"
	catalogueItems = 30
	catalogueUsers = 6
)

// catalogue keeps a search index incomplete for much of a run, if Options.Catalogue is set: it loads and updates items in bulk, and
// changes the settings of their collection. Its users have personal feeds. The oracle compares the results of all members, see hashResults.
type catalogue struct {
	c   *cluster
	rng *rand.Rand // its own, so that runs without a catalogue stay what they were

	sent map[string]entry // the attributes that were last sent for each item, whether or not that write was applied
}

// entry has the attributes of an item of the catalogue.
type entry struct {
	op         int
	pad, title string
}

func newCatalogue(c *cluster) *catalogue {
	g := &catalogue{c: c, rng: rand.New(rand.NewPCG(c.number, 7)), sent: map[string]entry{}}
	if c.opts.Catalogue {
		const room = 64 << 10 // for a bulk write
		l := &c.plan.limits
		l.QueueBytes, l.EntryBytes, l.Consensus.UncommittedBytes = max(l.QueueBytes, room), max(l.EntryBytes, room), max(l.Consensus.UncommittedBytes, room)
		c.after(c.plan.election(), g.think)
	}
	return g
}

// think sends one write to the leader.
func (g *catalogue) think() {
	c := g.c
	c.after(time.Duration(1+g.rng.IntN(800))*time.Millisecond, g.think)
	m := c.leader()
	if m == nil || c.healed || c.now < m.pausedUntil || m.refuses() {
		return
	}
	w := command.Write{Records: g.records()}
	if _, err := m.driver.Write(command.EncodeWrite(w), consensus.AckQuorum); err == nil {
		c.note(m.id, "write to the catalogue", uint64(len(w.Records)))
	}
	m.look()
}

func (g *catalogue) records() (all []command.Record) {
	id := func() string { return itemName(g.rng.IntN(catalogueItems)) }
	item := func(size int) command.Record {
		return g.item(id(), entry{op: g.rng.IntN(3), pad: g.text(size), title: g.text(8)})
	}
	switch n := g.rng.IntN(23); {
	case n < 2:
		schema := entity.DefaultCollection().Schema
		schema.Search = &entity.Search{
			Language:   []string{text.DefaultLanguage, text.NoLanguage}[g.rng.IntN(2)],
			Fields:     []entity.SearchField{{Name: "pad", Weight: 1}, {Name: "title", Weight: 5}}[g.rng.IntN(2):],
			Popularity: g.rng.IntN(entity.DefaultPopularity),
		}
		return append(all, command.Collection{Name: catalogueName, Schema: schema})
	case n < 4:
		for range 18 { // more than an entry indexes
			all = append(all, item(1000))
		}
		return all
	case n < 6:
		return append(all, command.Delete{Collection: catalogueName, ID: id()})
	case n < 12:
		return append(all, item(40), item(10))
	case n < 15:
		return g.reimport()
	}
	for range 4 {
		all = append(all, command.Signal{Collection: catalogueName, Item: id(), Type: "view", User: userName(g.rng.IntN(catalogueUsers)), Milli: 1000})
	}
	return all
}

func (g *catalogue) text(size int) string { return padding(g.rng.Uint64N(70), size) }

func (g *catalogue) item(id string, e entry) command.Record {
	g.sent[id] = e
	attrs := fmt.Appendf(nil, `{"op":%d,"pad":%q,"title":%q}`, e.op, e.pad, e.title)
	return command.Item{Collection: catalogueName, ID: id, Attrs: attrs}
}

// reimport writes all items again, like a nightly import. Most are unchanged, and some have another value or another text.
func (g *catalogue) reimport() (all []command.Record) {
	for n := range catalogueItems {
		e, ok := g.sent[itemName(n)]
		if !ok {
			e = entry{pad: g.text(1000), title: g.text(8)}
		}
		switch g.rng.IntN(8) {
		case 0, 1:
			e.op = (e.op + 1) % 3
		case 2:
			e.title = g.text(8)
		case 3:
			e.pad = g.text(1000) // keeps the write too large to be indexed at once
		}
		all = append(all, g.item(itemName(n), e))
	}
	return all
}

// step returns the number of items for an index record.
func (g *catalogue) step() uint64 {
	if !g.c.opts.Catalogue {
		return apply.StepItems
	}
	return 1 + g.rng.Uint64N(12)
}

// mark counts in which situations of the catalogue something has happened to a state. It closes the view that open returns.
func (g *catalogue) mark(what string, open func() *state.View) {
	if !g.c.opts.Catalogue {
		return
	}
	view := open()
	defer view.Close()
	c, err := query.Collection(view, catalogueName)
	if err != nil {
		return // it is not declared yet, or the disk has a fault
	}
	record, _, _ := view.Get(entity.IndexKey(c.ID))
	x, _ := entity.DecodeIndex(record)
	if x.Pending > 0 {
		g.c.sometimes(what + " after a bulk load")
	}
	if hasListedChanges(view, c.ID) {
		g.c.sometimes(what + " after a bulk update")
	}
	if x.Left > 0 {
		g.c.sometimes(what + " after a change of settings")
	}
	if feed, err := querytest.Feed(view, personalFeed(0)); err == nil && feed.Order == query.ByUser {
		g.c.sometimes(what + " with a personal feed")
	}
}

// hasListedChanges reports whether a pending item has a list of its changes. A fault of the disk counts as no such item.
func hasListedChanges(view *state.View, c entity.CollectionID) (found bool) {
	lower, upper := entity.PendingBounds(c)
	_ = view.Scan(lower, upper, func(_, changes []byte) error {
		found = found || len(changes) > 0
		return nil
	})
	return found
}

// personalFeed asks for the feed of a user of the catalogue.
func personalFeed(user int) query.FeedRequest {
	return query.FeedRequest{Collection: catalogueName, User: userName(user), Personal: true, Limit: 10, Now: 1}
}
