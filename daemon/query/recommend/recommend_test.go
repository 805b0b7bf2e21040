package recommend

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

const today = 20_000 * day

// drawHistory returns up to so many of the items from 1 to items, of which the low ones are popular. Many times are equal.
func drawHistory(rng *rand.Rand, user User, most, items int) History {
	h := History{User: user}
	for range rng.IntN(most + 1) {
		item := uint32(1 + float64(items)*rng.Float64()*rng.Float64())
		if !slices.ContainsFunc(h.Items, func(x Interest) bool { return x.Item == item }) {
			h.Items = append(h.Items, Interest{item, today - rng.Uint32N(50)*day/2})
		}
	}
	slices.SortStableFunc(h.Items, func(a, b Interest) int { return cmp.Compare(b.Time, a.Time) })
	return h
}

func drawUsers(rng *rand.Rand, users, most, items int) (all []History) {
	for range users {
		all = append(all, drawHistory(rng, User(rng.Uint64()), most, items))
	}
	return all
}

func panelOf(limits Limits, users []History) *Panel {
	p := NewPanel(limits)
	p.Update(users...)
	p.Index()
	return p
}

// requestOf returns the request of a user for a feed, or for what goes with their items.
func requestOf(h History, like bool) Request {
	r := Request{Like: like}
	if !like {
		r.Requester = &h.User
	}
	for i, x := range h.Items {
		r.Given, r.Own = append(r.Given, Given{Item: x.Item, At: int64(-i), ID: string(rune(x.Item))}), append(r.Own, x.Item)
	}
	return r
}

// plainScores computes the formulas of the manual without an index. It also returns the part of each given item in each score.
func plainScores(users []History, r Request) (scores map[uint32]float64, parts map[uint32]map[int]float64) {
	evidence := map[uint32]int{} // the given items that the voters of an item share with the request
	type user struct {
		History
		overlap, anchor float64
		weights         map[int]float64
	}
	timeOf := func(u *user, item uint32) float64 {
		return float64(u.Items[slices.IndexFunc(u.Items, func(x Interest) bool { return x.Item == item })].Time) / day
	}
	usersOf, latest := map[uint32][]*user{}, 0.0
	for _, h := range users {
		u := &user{History: h, weights: map[int]float64{}}
		for i := 0; len(h.Items) > 1 && i < len(h.Items); i++ {
			usersOf[h.Items[i].Item], latest = append(usersOf[h.Items[i].Item], u), max(latest, float64(h.Items[i].Time)/day)
		}
	}
	rarity := func(item uint32) float64 { return 1 / math.Sqrt(float64(len(usersOf[item])+30)) }
	var found []*user
	for k, given := range r.Given[:min(len(r.Given), 32)] {
		list := usersOf[given.Item]
		slices.SortFunc(list, func(a, b *user) int {
			return cmp.Or(cmp.Compare(timeOf(b, given.Item), timeOf(a, given.Item)), cmp.Compare(a.User, b.User))
		})
		for _, u := range list[:min(len(list), 100)] {
			if r.Requester != nil && u.User == *r.Requester {
				continue
			}
			if u.overlap == 0 {
				u.anchor, found = timeOf(u, given.Item), append(found, u)
			}
			u.weights[k] = rarity(given.Item) / math.Sqrt(float64(1+k))
			u.overlap += u.weights[k]
		}
	}
	slices.SortFunc(found, func(a, b *user) int {
		return cmp.Or(cmp.Compare(b.overlap, a.overlap), cmp.Compare(b.anchor, a.anchor), cmp.Compare(a.User, b.User))
	})
	scores, parts = map[uint32]float64{}, map[uint32]map[int]float64{}
	for _, u := range found[:min(len(found), 200)] {
		for _, x := range u.Items {
			t := float64(x.Time) / day
			vote := u.overlap / math.Sqrt(float64(len(u.Items))) * math.Pow(1+math.Abs(t-u.anchor), -0.25)
			if !r.Like {
				vote *= math.Pow(1+latest-t, -0.5)
			}
			scores[x.Item] += rarity(x.Item) * vote
			evidence[x.Item] += len(u.weights)
			if parts[x.Item] == nil {
				parts[x.Item] = map[int]float64{}
			}
			for k, weight := range u.weights {
				parts[x.Item][k] += vote * weight / u.overlap
			}
		}
	}
	best := math.SmallestNonzeroFloat64
	for item, score := range scores {
		if !slices.Contains(r.Own, item) {
			best = max(best, score)
		}
	}
	for item, score := range scores {
		scores[item] = min(score/best, 1)
		if !r.Like {
			shared := float64(min(evidence[item], math.MaxUint8))
			scores[item] *= shared / (shared + evenEvidence)
		}
	}
	return scores, parts
}

func TestRank_EqualsTheFormulas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 1))
		users := drawUsers(rng, []int{5, 60, 1500}[seed%3], []int{4, 60}[seed%2], 150)
		request := requestOf(users[0], seed%4 < 2)
		ranking := panelOf(Limits{Entries: 1 << 20, Least: 2}, users).Rank(request, &Neighbours{})
		scores, parts := plainScores(users, request)
		if ranking.Len() != len(scores) {
			t.Fatalf("seed %d: %d items, want %d", seed, ranking.Len(), len(scores))
		}
		last := Scored{Score: One + 1}
		for x := range ranking.All() {
			if got := float64(x.Score) / One; math.Abs(got-scores[x.Number]) > 1e-4 {
				t.Fatalf("seed %d: item %d has the score %g, want %g", seed, x.Number, got, scores[x.Number])
			}
			if x.Score > last.Score || x.Score == last.Score && x.Number < last.Number {
				t.Fatalf("seed %d: %+v follows %+v", seed, x, last)
			}
			reasons, part := ranking.Reasons(x.Number), parts[x.Number]
			if largest := slices.Max(slices.Collect(maps.Values(part))); len(reasons) != len(part) || part[reasons[0]] < 0.999*largest {
				t.Fatalf("seed %d: item %d has the reasons %v, and the parts %v", seed, x.Number, reasons, part)
			}
			last = x
		}
	}
}

// through returns x as another member gets it.
func through[T any](t *testing.T, x T) (out T) {
	b, err := json.Marshal(x)
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Shards give each item the score and the reasons that one panel gives it, if all users have several items and no list is cut.
func TestSteps_EqualOnePanel(t *testing.T) {
	t.Parallel()
	const shards = 4
	rng := rand.New(rand.NewPCG(1, 2))
	users := slices.DeleteFunc(drawUsers(rng, 500, 16, 400), func(h History) bool { return len(h.Items) < 2 })
	users[0] = drawHistory(rand.New(rand.NewPCG(5, 1)), 7, 200, 400)
	var panels [shards]*Panel
	for s := range uint32(shards) {
		var parts []History
		for _, h := range users {
			parts = append(parts, History{User: h.User, Items: slices.DeleteFunc(slices.Clone(h.Items), func(x Interest) bool { return x.Item%shards != s })})
		}
		panels[s] = panelOf(Limits{Entries: 1 << 20, Least: 1}, parts)
	}
	for _, like := range []bool{false, true} {
		whole := requestOf(users[0], like)
		requestTo := func(s int) Request {
			r := whole
			r.Given = slices.DeleteFunc(slices.Clone(r.Given), func(x Given) bool { return int(x.Item%shards) != s })
			return r
		}
		var n, alone Neighbours
		for range Steps {
			var parts []Part
			for s, p := range panels {
				parts = append(parts, through(t, p.Step(requestTo(s), new(through(t, n)))))
			}
			n.Add(parts...)
		}
		got, want := map[Scored][]string{}, map[Scored][]string{}
		for s, p := range panels {
			r := p.Rank(requestTo(s), new(through(t, n)))
			for x := range r.All() {
				got[x] = n.Because(r.Reasons(x.Number))
			}
		}
		r := panelOf(Limits{Entries: 1 << 20, Least: 2}, users).Rank(whole, &alone)
		for x := range r.All() {
			want[x] = alone.Because(r.Reasons(x.Number))
		}
		if n.Len() != maxNeighbours || !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("like %t: %d neighbours give\n%v\nwant\n%v", like, n.Len(), got, want)
		}
	}
}

func TestRank_NamesAnAliasByItsNumber(t *testing.T) {
	t.Parallel()
	p := panelOf(Limits{Entries: 100, Least: 2}, []History{{User: 1, Items: []Interest{{5, today}, {FirstAlias + 3, today}, {FirstAlias + 900, today}}}})
	request := Request{Given: []Given{{Item: 5}}, Own: []uint32{5}, Like: true}
	if r := p.Rank(request, &Neighbours{}); r.Len() != 1 {
		t.Errorf("before the items exist: %v", slices.Collect(r.All()))
	}
	p.SetNumber(FirstAlias+3, 8)
	if r := p.Rank(request, &Neighbours{}); r.Len() != 2 || r.Find(8) != (Scored{8, One, 1}) || len(r.Reasons(8)) != 1 {
		t.Errorf("with item 8: %v", slices.Collect(r.All()))
	}
}

func TestLower_TakesNineTenthsOfTheMostSimilarItem(t *testing.T) {
	t.Parallel()
	p := panelOf(Limits{Entries: 100, Least: 2}, []History{{User: 1, Items: []Interest{{1, today}, {2, today}}}, {User: 2, Items: []Interest{{3, today}, {4, today}}}})
	falls := p.Rank(Request{Given: []Given{{Item: 1}}, Own: []uint32{1}, Like: true}, &Neighbours{})
	if similar, other, none := falls.Lower(2, 1000), falls.Lower(3, 1000), (*Ranking)(nil).Lower(2, 1000); similar != 100 || other != 1000 || none != 1000 {
		t.Errorf("left of 1000: %d of a similar item, %d of another, and %d without dislikes", similar, other, none)
	}
}

// No message of another member makes a step fail.
func FuzzSteps(f *testing.F) {
	users := drawUsers(rand.New(rand.NewPCG(1, 2)), 50, 8, 20)
	p, request := panelOf(Limits{Entries: 1000, Least: 1}, users), requestOf(users[1], false)
	var n Neighbours
	for range Steps {
		part := p.Step(request, &n)
		n.Add(part)
		for _, message := range []any{part, n} {
			text, err := json.Marshal(message)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(text)
		}
	}
	f.Add([]byte(`{"step":2,"users":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAA==","sizes":"AAAA","weights":[0]}`))
	f.Fuzz(func(t *testing.T, message []byte) {
		var part Part
		var n Neighbours
		if json.Unmarshal(message, &part) != nil || json.Unmarshal(message, &n) != nil {
			return
		}
		var own Neighbours
		own.Add(part)
		for _, n := range []*Neighbours{&own, &n} {
			r := p.Rank(request, n)
			for x := range r.All() {
				if n.Because(r.Reasons(x.Number)); x.Score > One {
					t.Fatalf("%+v is above the highest score", x)
				}
			}
		}
	})
}
