package recommend

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// modelNeighbours takes the first two steps with plain loops.
func modelNeighbours(p *Panel, request Request) *Neighbours {
	matches := p.Step(request, &Neighbours{}).Matches
	slices.SortStableFunc(matches, func(a, b Match) int { return cmp.Compare(b.At, a.At) })

	n := &Neighbours{Step: 2, Latest: p.latest, Users: []byte{}, Sizes: []byte{}}
	if len(matches) == MaxGiven {
		n.Since = matches[MaxGiven-1].At
	}

	users := map[User]neighbour{}
	order := binary.LittleEndian
	for k, m := range matches {
		weight := uint32(1 << 24 / math.Sqrt(float64((uint64(m.Count)+fewUsers)*uint64(1+k))))
		n.Weights = append(n.Weights, weight)
		n.ids = append(n.ids, m.ID)
		if m.At >= 1000*(int64(p.latest)-day) {
			n.Fresh++
		}
		for b := range slices.Chunk(m.Newest, matchBytes) {
			user := User(order.Uint64(b))
			x, known := users[user]
			if !known {
				x = neighbour{user: user, anchor: order.Uint32(b[8:])}
			}
			x.overlap += weight
			x.shared |= 1 << k
			users[user] = x
		}
	}

	all := slices.SortedFunc(maps.Values(users), func(a, b neighbour) int {
		return cmp.Or(cmp.Compare(b.overlap, a.overlap), cmp.Compare(b.anchor, a.anchor), cmp.Compare(a.user, b.user))
	})
	for _, x := range all[:min(len(all), maxNeighbours)] {
		n.Users = order.AppendUint64(n.Users, uint64(x.user))
		n.Users = order.AppendUint32(order.AppendUint32(order.AppendUint32(n.Users, x.overlap), x.anchor), x.shared)
		n.Sizes = append(n.Sizes, byte(len(p.itemsOf(x.user))))
	}
	return n
}

// modelRank is Panel.Rank with plain loops and the same arithmetic. Members of the previous release rank the shards of
// one feed beside members of this one, so the scores must be equal to the last digit.
func modelRank(p *Panel, request Request, n *Neighbours) []Scored {
	tallies := map[uint32]Scored{}
	items := map[uint32]uint32{}
	evidence := map[uint32]int{}
	for i, size := range n.Sizes {
		v := n.at(i)
		strength := float64(v.overlap) * (1 << 32) / math.Sqrt(float64(max(size, 1)))
		latest := n.Latest
		if request.Like {
			latest = 0
		}
		for _, x := range p.itemsOf(v.user) {
			number := p.number(x.Item)
			if number == 0 {
				continue
			}
			apart := int64(max(x.Time, v.anchor) - min(x.Time, v.anchor))
			age := int64(max(latest, x.Time) - x.Time)
			vote := uint64(int64(strength / math.Sqrt(math.Sqrt(float64(day+apart))*float64(day+age))))
			tallies[number] = Scored{Number: number, Score: tallies[number].Score + vote, Users: tallies[number].Users + 1}
			items[number] = x.Item
			evidence[number] += bits.OnesCount32(v.shared)
		}
	}

	all := slices.Collect(maps.Values(tallies))
	best := max(n.Best, 1)
	for i, x := range all {
		users := len(p.index.usersOf(items[x.Number]))
		all[i].Score = uint64(int64(float64(int64(x.Score)) / math.Sqrt(float64(users+fewUsers))))
		if !slices.Contains(request.Own, x.Number) {
			best = max(best, all[i].Score)
		}
	}
	for i, x := range all {
		share := min(float64(int64(x.Score))/float64(best), 1)
		if !request.Like {
			shared := min(evidence[x.Number], math.MaxUint8)
			share *= float64(shared) / float64(shared+evenEvidence)
		}
		all[i].Score = uint64(int64(share * One))
	}
	slices.SortFunc(all, func(a, b Scored) int { return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Number, b.Number)) })
	return all
}

// drawPanel returns a panel that has been updated, and its users. Their items are dense or spread over millions of numbers. Some have
// aliases, of which some stand for no item.
func drawPanel(rng *rand.Rand) (*Panel, []History) {
	pick := func(values ...int) int { return values[rng.IntN(len(values))] }
	items := pick(20, 150, 2000)
	users := drawUsers(rng, pick(3, 80, 900), pick(3, 12, 60), items)

	stride := uint32(pick(1, 1, 61, 1500))
	timesDiffer := rng.IntN(2) == 0
	for _, h := range users {
		for i, x := range h.Items {
			h.Items[i].Item *= stride
			if x.Item%7 == 0 {
				h.Items[i].Item = FirstAlias + x.Item
			}
			if timesDiffer {
				h.Items[i].Time -= uint32(i) * uint32(h.User%1000)
			}
		}
	}

	updated := rng.IntN(len(users))
	p := panelOf(Limits{Entries: pick(500, 1<<20, 1<<20), Least: pick(1, 2)}, users[updated:])
	p.Update(users[:updated]...)
	for item := uint32(14); item <= uint32(items); item += 14 {
		p.SetNumber(FirstAlias+item, item*stride)
	}
	return p, users
}

func TestRank_EqualsTheModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testenv.Cases(200)) {
		rng := rand.New(rand.NewPCG(seed, 4))
		p, users := drawPanel(rng)
		for _, like := range []bool{false, true} {
			request := requestOf(users[rng.IntN(len(users))], like)
			for i := range request.Given {
				request.Given[i].At = rng.Int64N(20)
			}
			model := modelNeighbours(p, request)

			// The neighbours are found by the panel alone, and by the steps that shards take.
			for steps := range Steps {
				var n Neighbours
				for range steps {
					n.Add(p.Step(request, &n))
				}
				r := p.Rank(request, &n)
				if !equalNeighbours(n, *model, steps > 0) {
					t.Fatalf("seed %d, after %d steps: the neighbours are\n%+v\nwant\n%+v", seed, steps, n, *model)
				}
				if err := compareRanking(r, modelRank(p, request, model), rng); err != nil {
					t.Fatalf("seed %d, after %d steps: %v", seed, steps, err)
				}
				r.Release()
			}
		}
	}
}

// equalNeighbours reports whether a and b are equal. The order of their users counts only if other members receive it.
func equalNeighbours(a, b Neighbours, areSent bool) bool {
	if areSent {
		return reflect.DeepEqual(a, b)
	}

	takeUsers := func(n *Neighbours) map[neighbour]byte {
		sizes := map[neighbour]byte{}
		for i, size := range n.Sizes {
			sizes[n.at(i)] = size
		}
		n.Users = nil
		n.Sizes = nil
		return sizes
	}
	return maps.Equal(takeUsers(&a), takeUsers(&b)) && reflect.DeepEqual(a, b)
}

// compareRanking asks r for the places in a drawn order, and for numbers that it does not have.
func compareRanking(r *Ranking, want []Scored, rng *rand.Rand) error {
	if r.Len() != len(want) {
		return fmt.Errorf("%d items, want %d", r.Len(), len(want))
	}

	places := rng.Perm(len(want))
	if rng.IntN(2) == 0 {
		slices.Sort(places)
	}
	byNumber := map[uint32]Scored{}
	for _, place := range places {
		if got := r.At(place); got != want[place] {
			return fmt.Errorf("place %d has %+v, want %+v", place, got, want[place])
		}
		byNumber[want[place].Number] = want[place]
	}

	for _, x := range want {
		for _, number := range []uint32{x.Number + 1, x.Number + 64, x.Number << 12} {
			if got := r.Find(number); got != cmp.Or(byNumber[number], Scored{Number: number}) {
				return fmt.Errorf("item %d is found as %+v, want %+v", number, got, byNumber[number])
			}
		}
	}
	return nil
}
