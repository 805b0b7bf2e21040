package recommend

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// listed is a user of an item.
type listed struct {
	user    User
	time    uint32
	several bool
}

// plainLists returns the users of each item among the first users that fit, the first one last, and the newest time.
func plainLists(limits Limits, all map[User]History) (lists map[uint32][]listed, latest uint32) {
	order := func(a, b listed) int {
		if a.several != b.several {
			return map[bool]int{true: -1, false: 1}[a.several]
		}
		return cmp.Or(cmp.Compare(b.time, a.time), cmp.Compare(a.user, b.user))
	}
	var users []listed
	for user, h := range all {
		if len(h.Items) >= limits.Least {
			users = append(users, listed{user, h.Items[0].Time, len(h.Items) > 1})
		}
	}
	slices.SortFunc(users, order)
	lists, room := map[uint32][]listed{}, limits.Entries
	for _, u := range users {
		room -= len(all[u.user].Items)
		if room < 0 {
			break
		}
		for _, x := range all[u.user].Items {
			lists[x.Item], latest = append(lists[x.Item], listed{u.user, x.Time, u.several}), max(latest, x.Time)
		}
	}
	for _, list := range lists {
		slices.SortFunc(list, func(a, b listed) int { return order(b, a) })
	}
	return lists, latest
}

func (p *Panel) lists(t *testing.T) map[uint32][]listed {
	lists := map[uint32][]listed{}
	for item := range uint32(len(p.index.numbered.positions)) {
		for _, x := range p.index.usersOf(item) {
			lists[item] = append(lists[item], listed{p.users[x.slot()].User, x.time(), x>>63 == 1})
		}
		if count := int(p.index.countOf(item)); count != min(len(lists[item]), manyUsers) {
			t.Fatalf("item %d has %d users, and the count %d", item, len(lists[item]), count)
		}
	}
	if used := len(p.index.lists) - 1 - len(p.index.free); used != len(lists) {
		t.Fatalf("%d lists are in use for %d items", used, len(lists))
	}
	return lists
}

// Whatever the order of the changes, a panel has the first users that fit, or says that it may not.
func TestPanel_DependsOnlyOnTheHistories(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	exhausted := 0
	for seed := range uint64(24) {
		rng := rand.New(rand.NewPCG(seed, 3))
		limits := Limits{Entries: []int{40, 300, 100_000}[seed%3], Least: 1 + int(seed/3%2)}
		all, drawn := map[User]History{}, drawUsers(rng, 250, 8, 30)
		for _, h := range drawn {
			all[h.User] = h
		}
		p := panelOf(limits, drawn)
		for step := range 150 {
			var changed []History
			for range 1 + rng.IntN(4) {
				h := all[drawn[rng.IntN(len(drawn))].User]
				switch next := drawHistory(rng, h.User, 8, 30); {
				case rng.IntN(3) == 0 || step > 60 && seed%4 == 0:
					h.Items = nil
				case rng.IntN(2) == 0 || len(next.Items) == 0:
					h = next
				default: // one more signal
					x := Interest{next.Items[0].Item, today + uint32(step/8)}
					h.Items = slices.Insert(slices.DeleteFunc(slices.Clone(h.Items), func(y Interest) bool { return y.Item == x.Item }), 0, x)
				}
				all[h.User], changed = h, append(changed, h)
			}
			p.Update(changed...)
			if p.Exhausted() {
				p, exhausted = panelOf(limits, slices.Collect(maps.Values(all))), exhausted+1
			}
			if want, latest := plainLists(limits, all); !maps.EqualFunc(p.lists(t), want, slices.Equal) || p.latest != latest {
				t.Fatalf("seed %d, step %d: the newest time is %d, want %d; the lists are\n%v\nwant\n%v", seed, step, p.latest, latest, p.lists(t), want)
			}
		}
	}
	if exhausted == 0 || exhausted > 24 {
		t.Errorf("%d panels have used up their reserve, want a few", exhausted)
	}
}

// A panel is built from many more users than fit, without keeping them all, and in whichever order they arrive.
func TestPanel_BuildsInBoundedMemory(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const users = 40_000
	limits := Limits{Entries: users / 2, Least: 2}
	for name, timeOf := range map[string]func(user uint32) uint32{
		"equal":      func(uint32) uint32 { return today },
		"ascending":  func(user uint32) uint32 { return today + user },
		"descending": func(user uint32) uint32 { return today - user },
		"periodic":   func(user uint32) uint32 { return today + user%7 },
	} {
		p, all := NewPanel(limits), map[User]History{}
		for user := range uint32(users) {
			h := History{User: User(user), Items: []Interest{{1 + user%100, timeOf(user)}, {101 + user%7, 1}}}
			all[h.User] = h
			p.Update(h)
		}
		if cap(p.users) > limits.Entries {
			t.Errorf("%s times: the panel has had room for %d users, of whom %d fit", name, cap(p.users), limits.Entries/2)
		}

		p.Index()
		want, latest := plainLists(limits, all)
		if !maps.EqualFunc(p.lists(t), want, slices.Equal) || p.latest != latest || p.Exhausted() {
			t.Errorf("%s times: the panel does not have the first users, or has no reserve", name)
		}
	}
}

func TestPanel_MemoryIsBounded(t *testing.T) {
	t.Parallel()
	const entries, items = 8000, 4000
	p := panelOf(Limits{Entries: entries, Least: 2}, nil)
	for u := range uint32(4 * entries) {
		p.Update(History{User: User(u), Items: []Interest{{1 + u%items, u}, {1 + (u+1)%items, u}}})
	}
	if got := p.Bytes(); p.Entries() != entries || got > entries*MostEntryBytes {
		t.Errorf("%d entries take %d bytes, want %d in at most %d", p.Entries(), got, entries, entries*MostEntryBytes)
	}
}
