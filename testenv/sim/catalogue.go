package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// The collection of a catalogue, and the numbers of its items and users.
const (
	catalogueName  = "catalogue"
	catalogueItems = 30
	catalogueUsers = 6
)

// catalogue keeps a search index incomplete for much of a run, if Options.Catalogue is set: it loads items in bulk and changes the
// settings of their collection. Its users have personal feeds. The oracle compares the results of all members, see hashResults.
type catalogue struct {
	c   *cluster
	rng *rand.Rand // its own, so that runs without a catalogue stay what they were
}

func newCatalogue(c *cluster) *catalogue {
	g := &catalogue{c: c, rng: rand.New(rand.NewPCG(c.number, 7))}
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
		attrs := fmt.Appendf(nil, `{"op":%d,"pad":%q,"title":%q}`, g.rng.IntN(3), padding(g.rng.Uint64N(70), size), padding(g.rng.Uint64N(70), 8))
		return command.Item{Collection: catalogueName, ID: id(), Attrs: attrs}
	}
	switch n := g.rng.IntN(20); {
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
	}
	for range 4 {
		all = append(all, command.Signal{Collection: catalogueName, Item: id(), Type: "view", User: userName(g.rng.IntN(catalogueUsers)), Milli: 1000})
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
	if x.Left > 0 {
		g.c.sometimes(what + " after a change of settings")
	}
	if feed, err := querytest.Feed(view, personalFeed(0)); err == nil && feed.Order == query.ByUser {
		g.c.sometimes(what + " with a personal feed")
	}
}

// personalFeed asks for the feed of a user of the catalogue.
func personalFeed(user int) query.FeedRequest {
	return query.FeedRequest{Collection: catalogueName, User: userName(user), Personal: true, Limit: 10, Now: 1}
}
