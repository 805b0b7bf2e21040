package recommend

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// drawUsers draws the items of some users: few numbers, so that users share items.
func drawUsers(t *rapid.T, users int) [][]uint32 {
	items := rapid.SliceOfNDistinct(rapid.Uint32Range(1, 90), 1, 12, rapid.ID[uint32])
	return rapid.SliceOfN(items, 0, users).Draw(t, "users")
}

// membersOf returns users with ascending hashes.
func membersOf(users [][]uint32) (members []*Member) {
	for i, items := range users {
		members = append(members, &Member{User: User{byte(i >> 8), byte(i)}, Items: items})
	}
	return members
}

func rank(s *Sample, users [][]uint32) *Ranking { return s.Rank(Cohort{}.With(membersOf(users))) }

// naive computes the scores as the formulas in the design say, in floating point.
func naive(mine []uint32, users [][]uint32, like bool) map[uint32]float64 {
	with := map[uint32]float64{}
	for _, u := range users {
		for _, n := range u {
			with[n]++
		}
	}
	type neighbour struct {
		items      []uint32
		similarity float64
	}
	var all []neighbour
	for _, u := range users {
		sum := 0.0
		for _, n := range u {
			if slices.Contains(mine, n) {
				sum += 1 / math.Log2(2+with[n])
			}
		}
		if sum > 0 {
			all = append(all, neighbour{u, sum * sum / float64(len(u))})
		}
	}
	slices.SortStableFunc(all, func(a, b neighbour) int { return cmp.Compare(b.similarity, a.similarity) })
	scores := map[uint32]float64{}
	for _, u := range all[:min(len(all), MaxSimilar)] {
		for _, n := range u.items {
			scores[n] += u.similarity
		}
	}
	best := 0.0
	for n := range scores {
		if like {
			scores[n] /= math.Sqrt(with[n] + 10)
		}
		best = max(best, scores[n])
	}
	for n := range scores {
		scores[n] /= best
	}
	return scores
}

func TestRank_EqualsTheFormulas(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		mine := rapid.SliceOfNDistinct(rapid.Uint32Range(1, 90), 0, 20, rapid.ID[uint32]).Draw(t, "mine")
		users, like := drawUsers(t, MaxSimilar), rapid.Bool().Draw(t, "like")
		s := ForUser(mine)
		if like {
			s = ForItems(mine)
		}
		got, want := slices.Collect(rank(s, users).All()), naive(mine, users, like)
		if len(got) != len(want) {
			t.Fatalf("%d items, want %d", len(got), len(want))
		}
		for i, x := range got {
			if d := float64(x.Score)/One - want[x.Number]; math.Abs(d) > 2e-3 {
				t.Fatalf("item %d scores %g, want %g", x.Number, float64(x.Score)/One, want[x.Number])
			}
			if i > 0 && got[i-1].Score < x.Score {
				t.Fatalf("item %d scores more than the one before it", x.Number)
			}
		}
		if len(got) > 0 && got[0].Score != One {
			t.Fatalf("the best item scores %d, want %d", got[0].Score, One)
		}
	})
}

// The order in which the sample is read does not matter, also if more users are similar than count.
func TestRank_DoesNotDependOnTheOrderOfUsers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		users := drawUsers(t, 2*MaxSimilar)
		mine := []uint32{1, 2, 3, 40, 50}
		want := slices.Collect(rank(ForUser(mine), users).All())
		rand.New(rand.NewPCG(1, rapid.Uint64().Draw(t, "order"))).Shuffle(len(users), func(i, j int) { users[i], users[j] = users[j], users[i] })
		if got := slices.Collect(rank(ForUser(mine), users).All()); !slices.Equal(got, want) {
			t.Fatalf("items %v, in another order %v", want, got)
		}
	})
}

func TestBecause_NamesItemsInCommon(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		users := drawUsers(t, MaxSimilar)
		mine := []uint32{1, 2, 3, 40, 50}
		r := rank(ForUser(mine), users)
		for x := range r.All() {
			for _, reason := range r.Because(x.Number) {
				if reason == x.Number || !slices.Contains(mine, reason) || !slices.ContainsFunc(users, func(u []uint32) bool {
					return slices.Contains(u, reason) && slices.Contains(u, x.Number)
				}) {
					t.Fatalf("item %d is there because of %d", x.Number, reason)
				}
			}
			if len(r.Because(x.Number)) == 0 && !slices.Contains(mine, x.Number) {
				t.Fatalf("item %d is there for no reason", x.Number)
			}
		}
	})
}

func TestRank_PrefersWhatSimilarUsersHave(t *testing.T) {
	t.Parallel()
	users := [][]uint32{{1, 2, 10}, {1, 2, 10, 11}, {3, 4, 12}, {3, 12}, {5, 12}, {5, 12}}
	r := rank(ForUser([]uint32{1, 2, 5}), users)
	var order []uint32
	for x := range r.All() {
		if !slices.Contains([]uint32{1, 2, 5}, x.Number) {
			order = append(order, x.Number)
		}
	}
	if want := []uint32{10, 11, 12}; !slices.Equal(order, want) {
		t.Errorf("order %v, want %v", order, want)
	}
	if got, want := r.Because(12), []uint32{5}; !slices.Equal(got, want) {
		t.Errorf("12 because of %v, want %v", got, want)
	}
}

func TestIntegerFunctions(t *testing.T) {
	t.Parallel()
	for x := uint32(1); x <= MaxUsers+2; x++ {
		if d := math.Log2(float64(x)) - float64(log2(x))/(1<<16); d < -1e-9 || d > 2.0/(1<<16) {
			t.Errorf("log2(%d) is off by %g", x, d)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		x := rapid.Uint64Range(1, 1<<40).Draw(t, "x")
		if r := root(x); r*r > x || (r+1)*(r+1) <= x {
			t.Fatalf("root(%d) = %d", x, r)
		}
	})
}

func BenchmarkRank(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(r, 1.1, 20, 100_000)
	row := func() []uint32 {
		var items []uint32
		for len(items) < MaxItems {
			if n := uint32(zipf.Uint64()); !slices.Contains(items, n) {
				items = append(items, n)
			}
		}
		return items
	}
	users := make([][]uint32, MaxUsers)
	for i := range users {
		users[i] = row()
	}
	mine, cohort := row(), Cohort{}.With(membersOf(users)).Indexed()
	for name, sample := range map[string]func([]uint32) *Sample{"user": ForUser, "like": ForItems} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				sample(mine).Rank(cohort).At(100)
			}
		})
	}
}

// No message of another member causes a panic, or a score above One.
func TestShards_AcceptAnyMessage(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		n := Combine([]Overlap{{}, {Items: make([]string, rapid.IntRange(0, 99).Draw(t, "items")), Users: rapid.SliceOfN(rapid.Byte(), 15, 60).Draw(t, "users")}})
		n.Because("a", rapid.SliceOf(rapid.Int()).Draw(t, "places"))
		n = Neighbours{Users: []Neighbour{{Similarity: rapid.Uint64().Draw(t, "similarity")}}, Best: rapid.Uint64().Draw(t, "best")}
		if r := ForUser(nil).RankShard(&n, [][]uint32{{1}}, Cohort{}); r.At(0).Score > One {
			t.Fatalf("score %d", r.At(0).Score)
		}
	})
}
