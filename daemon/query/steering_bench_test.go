//go:build unix

package query_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

var steeredItems = flag.Int("steering.items", 20_000, "the number of items in BenchmarkSteering")

const steeredUsers = 1000

// steeredGroup returns a shop in which each user has about 40 items. The user "first" has three that no other user has.
func steeredGroup(b *testing.B, words lexicon) *group {
	g, rng, items := newGroup(b, false), rand.New(rand.NewPCG(1, 2)), *steeredItems
	b.Cleanup(g.close)
	g.add(command.EncodeFeature(ident.Eager))

	var records []command.Record
	for i := range items + 40*steeredUsers {
		if i < items {
			attrs := fmt.Appendf(nil, `{"about":%q,"brand":%d,"stock":%t,"title":%q}`, words.text(rng, 12), zipf(rng, 1000), rng.IntN(3) > 0, words.text(rng, 4))
			records = append(records, command.Item{ID: catalogueID(i), Attrs: attrs})
		} else {
			view := catalogueSignal(rng, items)
			view.User = userName(rng.IntN(steeredUsers))
			records = append(records, view)
		}
		if len(records) == 1000 {
			g.write(records...)
			g.index(2000)
			records = nil
		}
	}
	for i := items; i < items+3; i++ {
		attrs := fmt.Appendf(nil, `{"about":%q,"title":%q}`, words.text(rng, 12), words.text(rng, 4))
		records = append(records, command.Item{ID: catalogueID(i), Attrs: attrs}, command.Signal{Item: catalogueID(i), User: "first", Type: "view", Milli: 1000})
	}
	g.write(records...)
	g.index(2000)
	return g
}

// BenchmarkSteering measures reads without and with steering, in one store. Only the ratios of one run count. It leaves out HTTP, which
// adds the same to each.
func BenchmarkSteering(b *testing.B) {
	words := newLexicon(30_000)
	g := steeredGroup(b, words)
	boost := func(attribute, value string, factor float64) query.Boost {
		return query.Boost{Filter: filter.Filter{{Attribute: attribute, Values: []string{value}}}, Factor: factor}
	}
	measure := func(name string, read func(*rand.Rand)) {
		b.Run(name, func(b *testing.B) {
			warming, rng := rand.New(rand.NewPCG(3, 4)), rand.New(rand.NewPCG(3, 4))
			for range 300 {
				read(warming)
			}
			before := processorMicros()
			for b.Loop() {
				read(rng)
			}
			b.ReportMetric((processorMicros()-before)/float64(b.N), "cpu-µs/op")
		})
	}
	search := func(personal bool, boosts []query.Boost) func(*rand.Rand) {
		return func(rng *rand.Rand) {
			r := typedIn(words.text(rng, 1+rng.IntN(2)))
			r.Limit = 20
			r.User, r.Personal, r.Boosts = userName(rng.IntN(steeredUsers)), personal, boosts
			g.search(r)
		}
	}
	feed := func(r query.FeedRequest) func(*rand.Rand) {
		return func(rng *rand.Rand) {
			asked := r
			asked.Collection, asked.Limit, asked.Now, asked.Unseen = "default", 20, now, r.Personal
			if r.Personal && r.User == "" {
				asked.User = userName(rng.IntN(steeredUsers))
			}
			g.personalFeed(b, asked)
		}
	}

	for _, c := range []struct {
		name   string
		boosts []query.Boost
	}{
		{"plain", nil},
		{"mild", []query.Boost{boost("stock", "true", 2), boost("brand", "7", 0.5)}},
		{"rare", []query.Boost{boost("stock", "false", 0.1), boost("brand", "70", 100)}},
	} {
		measure("popular/"+c.name, feed(query.FeedRequest{Boosts: c.boosts}))
		measure("feed/"+c.name, feed(query.FeedRequest{Personal: true, Boosts: c.boosts}))
		measure("search/"+c.name, search(false, c.boosts))
	}
	measure("search/personal", search(true, nil))
	measure("feed/unrefined", feed(query.FeedRequest{Personal: true}))
	measure("feed/first", feed(query.FeedRequest{Personal: true, User: "first"}))
}
