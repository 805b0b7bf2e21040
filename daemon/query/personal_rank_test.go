package query_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

// skewed returns a number below n; k has a probability that is about proportional to 1/(k+10).
func skewed(rng *rand.Rand, n int) int {
	return max(0, min(n-1, int(10*math.Pow(float64(n+10)/10, rng.Float64()))-10))
}

// declareDislikes gives the default collection the signal type no.
func (g *group) declareDislikes() {
	schema := entity.DefaultCollection().Schema
	schema.Types = append(schema.Types, entity.SignalType{Name: "no"})
	schema.Meanings = map[string]entity.Meaning{"no": entity.Dislike}
	g.write(command.Collection{Name: "default", Schema: schema})
}

// A member with the columns and the panel in memory answers as one without memory for them, also past the part of the ranking that
// the columns have in order.
func TestFeed_PersonalDoesNotDependOnMemory(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items, users = 2800, 150
	groups := []*group{newGroupWithin(t, false, 0), newGroupWithin(t, false, 1)}
	for _, g := range groups {
		defer g.close()
		g.add(command.EncodeFeature(ident.CapInteractions))
		g.add(command.EncodeFeature(ident.CapFinding))
		g.declareDislikes()
	}
	rng := rand.New(rand.NewPCG(1, 2))
	id := func(n int) string { return fmt.Sprint("i", n) }
	create := func(n int) command.Record {
		return command.Item{ID: id(n), Attrs: fmt.Appendf(nil, `{"title":"w%d"}`, n%40)}
	}
	var records []command.Record
	for n := range items {
		records = append(records, create(n))
	}
	for step := range 40 {
		for range []int{2000, 1, 30}[min(step, 1+rng.IntN(2))] {
			n, user := skewed(rng, items), userName(rng.IntN(users))
			switch draw := rng.IntN(40); draw {
			case 0:
				records = append(records, command.Delete{ID: id(n)})
			case 1:
				records = append(records, create(n))
			case 2:
				records = append(records, command.DeleteUser{User: user})
			case 3, 4:
				records = append(records, command.Signal{User: user, Item: id(n), Type: "no", Milli: 1000})
			default:
				records = append(records, command.Signal{User: user, Item: id(n), Type: "view", Milli: 1000})
			}
		}
		for _, g := range groups {
			g.write(records...)
			g.index(256)
		}
		records = nil
		for range 3 {
			r := query.FeedRequest{
				Collection: "default", Now: now, User: userName(rng.IntN(users)), Personal: true, Unseen: rng.IntN(2) == 0,
				Limit: []int{1, 5, 20}[rng.IntN(3)], Explain: true, Exact: true, Without: []string{id(skewed(rng, items))},
			}
			switch rng.IntN(12) {
			case 0:
				r.Limit, r.Explain = items, false
			case 1, 2, 3:
				r.Like = []string{id(skewed(rng, items))}
			}
			var answers []any
			for _, g := range groups {
				view := g.store.NewView()
				feed, err := querytest.Feed(view, r)
				_, missing := errors.AsType[*query.NoItemError](err)
				if closed := view.Close(); closed != nil || err != nil && !missing {
					t.Fatal(err, closed)
				}
				answers = append(answers, feed)
			}
			if !reflect.DeepEqual(answers[0], answers[1]) {
				t.Fatalf("step %d: the answers to %+v differ", step, r)
			}
		}
	}
}
