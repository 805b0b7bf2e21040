package changefeed

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// phase is where a subscription is:
//
//	         | a sweep begins | the sweep reaches the tail | the log no longer has its changes
//	waiting  | → swept        |                            |
//	swept    |                | → current                  | ended
//	current  |                |                            | the connection ends
type phase uint8

const (
	waiting phase = iota // it is behind the tail
	swept                // the sweep sends what it has missed
	current              // the tail sends what it selects
)

// subscription is one of many on a connection. There are many, so it is small.
type subscription struct {
	name                           string
	collection, item, prefix, user string // what it selects; empty: everything

	index, record uint64 // the position up to which it has everything
	sent          uint32 // lines since it began
	before, after int32  // its neighbours with the same key; none: -1
	phase         phase
}

const none = -1

// key is what subscriptions are found by: the most selective thing that they have.
type key struct {
	by                by
	collection, value string
}

type by uint8

const (
	byItem by = iota
	byUser
	byPrefix
	byCollection
	bys
)

// subscriptions are those of a connection, found by what they select. It is pure: no clock, no goroutine.
type subscriptions struct {
	all     []subscription
	free    []int32 // unused places in all
	names   map[string]int32
	first   map[key]int32
	used    [bys]int                  // subscriptions by kind of their key
	lengths [api.MaxIDBytes + 1]int32 // of prefixes
	waiting int
}

func (s *subscription) key() key {
	collection := s.collection
	if strings.Contains(collection, ",") {
		collection = "" // a list is found like all collections
	}
	switch {
	case s.item != "":
		return key{byItem, collection, s.item}
	case s.user != "":
		return key{byUser, collection, s.user}
	case s.prefix != "":
		return key{byPrefix, collection, s.prefix}
	}
	return key{byCollection, collection, ""}
}

func (s *subscription) selects(c *api.Change) bool {
	everyUser := c.Kind == api.KindDeleteCollection
	everyItem := everyUser || c.Kind == api.KindDeleteUser
	return (s.collection == "" || s.collection == c.Collection || slices.Contains(change.Collections(s.collection), c.Collection)) &&
		(everyItem || (s.item == "" || s.item == c.Item) && strings.HasPrefix(c.Item, s.prefix)) && (everyUser || s.user == "" || s.user == c.User)
}

// at returns the position of s.
func (s *subscription) at(h change.History) change.Position {
	return change.Position{History: h, Index: s.index, Record: s.record}
}

func (s *subscription) moveTo(p change.Position) { s.index, s.record = p.Index, p.Record }

// add adds a subscription with a new name.
func (s *subscriptions) add(sub subscription) *subscription {
	if s.names == nil {
		s.names, s.first = map[string]int32{}, map[key]int32{}
	}
	i := int32(len(s.all))
	if n := len(s.free); n > 0 {
		i, s.free = s.free[n-1], s.free[:n-1]
	} else {
		s.all = append(s.all, subscription{})
	}
	k := sub.key()
	sub.before, sub.after = none, none
	if next, ok := s.first[k]; ok {
		sub.after, s.all[next].before = next, i
	}
	s.first[k], s.names[sub.name] = i, i
	s.used[k.by]++
	if k.by == byPrefix {
		s.lengths[len(k.value)]++
	}
	if sub.phase == waiting {
		s.waiting++
	}
	s.all[i] = sub
	return &s.all[i]
}

// remove removes a subscription, if there is one with this name.
func (s *subscriptions) remove(name string) bool {
	i, ok := s.names[name]
	if !ok {
		return false
	}
	sub := &s.all[i]
	k := sub.key()
	switch {
	case sub.before != none:
		s.all[sub.before].after = sub.after
	case sub.after != none:
		s.first[k] = sub.after
	default:
		delete(s.first, k)
	}
	if sub.after != none {
		s.all[sub.after].before = sub.before
	}
	s.used[k.by]--
	if k.by == byPrefix {
		s.lengths[len(k.value)]--
	}
	if sub.phase == waiting {
		s.waiting--
	}
	delete(s.names, name)
	*sub = subscription{}
	s.free = append(s.free, i)
	return true
}

// each calls do with the subscriptions in a phase that select line and do not have it. It looks only at those whose key
// the line has.
func (s *subscriptions) each(line *change.Line, in phase, do func(*subscription)) {
	c := &line.Change
	if c.Kind == api.KindDeleteCollection || c.Kind == api.KindDeleteUser && s.used[byItem]+s.used[byPrefix] > 0 { // it concerns every item, so no key finds them
		s.in(in, func(sub *subscription) {
			if sub.selects(c) && line.Position.Compare(sub.at(line.Position.History)) > 0 {
				do(sub)
			}
		})
		return
	}
	visit := func(k key) {
		i, ok := s.first[k]
		for ok && i != none {
			sub := &s.all[i]
			i = sub.after
			if sub.phase == in && sub.selects(c) && line.Position.Compare(sub.at(line.Position.History)) > 0 {
				do(sub)
			}
		}
	}
	for _, collection := range [...]string{c.Collection, ""} {
		if s.used[byItem] > 0 && c.Item != "" {
			visit(key{byItem, collection, c.Item})
		}
		if s.used[byUser] > 0 && c.User != "" {
			visit(key{byUser, collection, c.User})
		}
		if s.used[byPrefix] > 0 {
			for n := 1; n <= len(c.Item); n++ {
				if s.lengths[n] > 0 {
					visit(key{byPrefix, collection, c.Item[:n]})
				}
			}
		}
		if s.used[byCollection] > 0 {
			visit(key{byCollection, collection, ""})
		}
	}
}

// in calls do with every subscription in a phase. do may remove it.
func (s *subscriptions) in(st phase, do func(*subscription)) {
	for i := range s.all {
		if sub := &s.all[i]; sub.name != "" && sub.phase == st {
			do(sub)
		}
	}
}

// begin has a sweep take all subscriptions that wait before the position tail, and returns the lowest of their
// positions; false if there are none.
func (s *subscriptions) begin(tail change.Position) (from change.Position, ok bool) {
	from = tail
	s.in(waiting, func(sub *subscription) {
		at := sub.at(tail.History)
		if at.Compare(tail) > 0 {
			return // this member is behind the client
		}
		sub.phase, ok = swept, true
		s.waiting--
		if at.Compare(from) < 0 {
			from = at
		}
	})
	return from, ok
}
