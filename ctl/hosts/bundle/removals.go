package bundle

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/daemon/api"
)

// A Removal is a copy of a tombstone in the cluster's roster, for use when no member responds.
type Removal struct {
	// ID identifies the removed member among all members that have had its name, even across restores.
	ID string `json:"id"`
	// Member has no addresses if the cluster directory did not list it.
	Member Member `json:"member"`
	// Undone is set once a member with this name has been added again.
	Undone bool `json:"undone,omitempty"`
}

// Removals is a two-phase set: an entry is never dropped, and once undone it stays undone. Copies from any
// number of directories and hosts can therefore be merged in any order. Its methods never modify it.
type Removals []Removal

// Find returns the member with the given name, if it was removed and has not been added again.
func (all Removals) Find(name string) (Member, bool) {
	for _, r := range slices.Backward(all) {
		if r.Member.Name == name && !r.Undone {
			return r.Member, true
		}
	}
	return Member{}, false
}

// Has reports whether the named member was removed and has not been added again.
func (all Removals) Has(name string) bool {
	_, found := all.Find(name)
	return found
}

// Names returns the names for which Has is true.
func (all Removals) Names() (names []string) {
	for _, r := range all {
		if !r.Undone && !slices.Contains(names, r.Member.Name) {
			names = append(names, r.Member.Name)
		}
	}
	return names
}

// Merge returns the union of all and others.
func (all Removals) Merge(others ...Removal) Removals {
	merged := slices.Clone(all)
	for _, r := range others {
		if at := merged.index(r.ID); at < 0 {
			merged = append(merged, r)
		} else if r.Undone {
			merged[at].Undone = true
		}
	}
	return merged
}

// Undo returns all with every removal of the named member undone.
func (all Removals) Undo(name string) Removals {
	next := slices.Clone(all)
	for i := range next {
		if next[i].Member.Name == name {
			next[i].Undone = true
		}
	}
	return next
}

// Observe returns all updated with the removals and rejoins in roster. listed supplies the addresses of
// removed members, which tombstones lack.
func (all Removals) Observe(roster api.Roster, listed []Member) Removals {
	for _, t := range roster.Tombstones {
		// A replaced member leaves a tombstone too, and an expired learner may still join.
		replaced := slices.ContainsFunc(roster.Members, func(m api.Member) bool { return m.Name == t.Name })
		if replaced || t.Expired {
			continue
		}

		r := Removal{ID: removalID(t.ID, t.Incarnation), Member: Member{Name: t.Name}}
		if at := slices.IndexFunc(listed, func(m Member) bool { return m.Name == t.Name }); at >= 0 {
			r.Member = listed[at]
		}
		all = all.Merge(r)
	}

	for _, m := range roster.Members {
		// A roster that still contains the very member that was removed is stale, and is no evidence of a rejoin.
		if all.index(removalID(m.ID, m.Incarnation)) < 0 {
			all = all.Undo(m.Name)
		}
	}
	return all
}

func (all Removals) index(id string) int {
	return slices.IndexFunc(all, func(r Removal) bool { return r.ID == id })
}

func removalID(id, incarnation string) string { return id + "/" + incarnation }

// TakeRemovals merges others into m's removals, and drops the removed members from its member list.
func (m *Manifest) TakeRemovals(others Removals) error {
	m.Removals = m.Removals.Merge(others...)
	list, err := memberlist.Remove([]byte(m.List), m.Removals.Names()...)
	if err != nil {
		return err
	}

	m.List = string(list)
	return nil
}
