package recommend

import (
	"bytes"
	"cmp"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// plainRank is Sample.Rank in the same integers, with maps and full sorts.
func plainRank(mine []uint32, members []*Member, like bool) (items []Scored) {
	with := map[uint32]int{}
	for _, m := range members {
		for _, n := range m.Items {
			with[n]++
		}
	}
	var similar []sampled
	for _, m := range members {
		var sum uint64
		for _, n := range m.Items {
			if slices.Contains(mine, n) {
				sum += rarity(with[n])
			}
		}
		if sum > 0 {
			similar = append(similar, sampled{items: m.Items, similarity: similarity(sum, len(m.Items))})
		}
	}
	slices.SortFunc(similar, func(a, b sampled) int {
		return cmp.Or(cmp.Compare(b.similarity, a.similarity), slices.Compare(a.items, b.items))
	})
	scored := map[uint32]Scored{}
	for _, u := range similar[:min(len(similar), MaxSimilar)] {
		for _, n := range u.items {
			scored[n] = Scored{Number: n, Score: scored[n].Score + u.similarity, Users: scored[n].Users + 1}
		}
	}
	best := uint64(1)
	for n, x := range scored {
		if like {
			x.Score = x.Score << 8 / root(uint64(with[n]+fewUsers)<<16)
		}
		items, best = append(items, x), max(best, x.Score)
	}
	for i := range items {
		high, low := bits.Mul64(items[i].Score, One)
		items[i].Score, _ = bits.Div64(high, low, best)
	}
	slices.SortFunc(items, func(a, b Scored) int { return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Number, b.Number)) })
	return items
}

// plainFalls returns the aversion of members, and what is left of the score One of each item.
func plainFalls(dislikes []uint32, members []*Member) (a *Aversion, left func(uint32) uint64) {
	a = &Aversion{Sampled: len(members)}
	users, disliked := map[uint32]uint64{}, map[uint32]uint64{}
	var all, most uint64
	for _, m := range members {
		var count uint64
		for _, n := range dislikes {
			if slices.Contains(m.Items, n) {
				count++
			}
		}
		for _, n := range m.Items {
			users[n]++
			disliked[n] += count
		}
		a.Last, all, most = m.User, all+count*One, max(most, count*One)
		if count > 0 {
			a.Users = append(a.Users, Averse{User: m.User, Items: count})
		}
	}
	all /= uint64(max(len(members), 1))
	return a, func(n uint32) uint64 {
		if mean := disliked[n] * One / (users[n] + 1); mean > all && most > all {
			return One - One*(mean-all)/(most-all)*FallPercent/100
		}
		return One
	}
}

// Results are those of the plain computation, whether a cohort has no index, a current one or an outdated one.
func TestCohort_EqualsThePlainComputation(t *testing.T) {
	t.Parallel()
	for seed := range uint64(24) {
		rng := rand.New(rand.NewPCG(seed, 1))
		users, catalogue, longest := []int{3, 150, 900}[seed%3], []int{6, 80, 5000}[rng.IntN(3)], []int{2, MaxItems}[rng.IntN(2)]
		draw := func() (items []uint32) {
			for range 1 + rng.IntN(longest) {
				if n := uint32(1 + rng.IntN(1+rng.IntN(catalogue))); !slices.Contains(items, n) {
					items = append(items, n)
				}
			}
			return items
		}
		someUser := func() User { n := rng.IntN(users); return User{byte(n >> 8), byte(n)} }
		var members []*Member
		var cohort Cohort
		for step := range 8 {
			members = slices.Clone(members)
			for range []int{2 * users, 1, users / 4}[min(step, 1+rng.IntN(2))] {
				m := &Member{User: someUser(), Items: draw()}
				at, found := slices.BinarySearchFunc(members, m, func(a, b *Member) int { return bytes.Compare(a.User[:], b.User[:]) })
				if found {
					members = slices.Delete(members, at, at+1)
				}
				if rng.IntN(4) > 0 {
					members = slices.Insert(members, at, m)
				}
			}
			cohort = cohort.With(members)
			if rng.IntN(3) == 0 {
				cohort = cohort.Indexed()
			}
			me, first, last := someUser(), users/2+rng.IntN(users), max(rng.IntN(2*users), users/2)
			until := User{byte(last >> 8), byte(last)}
			c := cohort.Without(me).First(first).until(until)
			want := slices.DeleteFunc(slices.Clone(members), func(m *Member) bool { return m.User == me })
			want = slices.DeleteFunc(want[:min(len(want), first)], func(m *Member) bool { return bytes.Compare(m.User[:], until[:]) > 0 })
			mine := draw()
			for like, s := range map[bool]*Sample{false: ForUser(mine), true: ForItems(mine)} {
				if got, want := slices.Collect(s.Rank(c).All()), plainRank(mine, want, like); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d, like %t: the ranking of %d items differs from the plain one of %d", seed, step, like, len(got), len(want))
				}
			}
			a, left := plainFalls(mine, want)
			if got := ForUser(mine).Aversion(c); !reflect.DeepEqual(got, a) {
				t.Fatalf("seed %d, step %d: aversion %v, want %v", seed, step, got, a)
			}
			falls := a.Falls(cohort.Without(me)) // as in a shard, whose sample may go further
			for n := range uint32(catalogue + 2) {
				if got := falls.Lower(n, One); got != left(n) {
					t.Fatalf("seed %d, step %d: item %d keeps %d, want %d", seed, step, n, got, left(n))
				}
			}
		}
	}
}
