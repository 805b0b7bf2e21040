package present

import (
	"encoding/binary"
	"hash/fnv"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Distinct is the path of an attribute whose value groups items. An item without exactly one value is a group of its own,
// and blank strings do not count as values. A list with a Distinct has only the best item of each group. The empty Distinct
// groups nothing.
type Distinct string

// The first byte of a group's name says whether an attribute's value or an item's id follows.
const (
	valueGroup = 'v'
	itemGroup  = 'i'
)

// GroupOf returns the name of an item's group. Cursors hold hashes of these names, so they must not change.
func (d Distinct) GroupOf(item *rank.Item) string {
	if d == "" {
		return item.ID
	}
	if name, isSole := filter.AppendSole([]byte{valueGroup}, filter.Values(item.Attrs, string(d))); isSole {
		return string(name)
	}
	return string(itemGroup) + item.ID
}

// OtherThan returns the filter for the items that are not in a group with one of hits, which must have their attributes.
func (d Distinct) OtherThan(hits []Hit) filter.Filter {
	others := d.SameAs(hits)
	if len(others.Values) == 0 {
		return nil
	}

	others.Not = true
	return filter.Filter{others}
}

// SameAs returns the condition that an item has the group value of one of hits, which must have their attributes. It has no
// values if each of them is a group of its own.
func (d Distinct) SameAs(hits []Hit) filter.Condition {
	same := filter.Condition{Attribute: string(d)}
	for i := range hits {
		if group := d.GroupOf(&hits[i].Ranked); group[0] == valueGroup {
			same.Values = append(same.Values, entity.Unescaped([]byte(group[1:])))
		}
	}
	return same
}

// Collapse returns the first of items in each group, except for the groups in shown. item returns the item of a result,
// which must have its attributes. items is not modified.
func Collapse[T any](d Distinct, shown selection.Shown, items []T, item func(*T) *rank.Item) []T {
	if d == "" && shown.Len() == 0 {
		return items
	}

	known := make(map[string]bool, len(items))
	var best []T
	for i := range items {
		group := d.GroupOf(item(&items[i]))
		if !known[group] && !shown.Has(group) {
			best = append(best, items[i])
		}
		known[group] = true
	}
	return best
}

// Collapser finds the best item of each group in one store. It walks the ordinary ranking, so that no score depends on
// the grouping, and reads the groups from a column rather than from the items.
type Collapser struct {
	Corpus   *corpus.Corpus
	Distinct Distinct
	Shown    selection.Shown // holds the names of groups
	// Ranked returns a superset of the items in the ranking. It is called only if the walk gets long.
	Ranked func() text.Set
}

// First returns a ranking of the top limit groups. first must return the top items of the ordinary ranking. cut
// reports that there are fewer groups because the walk has reached api.MaxDistinctScan items.
func (c Collapser) First(limit int, first func(places int) (rank.Ranking, error)) (_ rank.Ranking, cut bool, _ error) {
	const (
		itemsPerGroup = 3    // as a first guess
		longWalk      = 2000 // items
		entryBytes    = 256
	)
	if limit <= 0 {
		ranking, err := first(0)
		return ranking, false, err
	}

	allGroups := -1
	for places := min(itemsPerGroup*(limit+c.Shown.Len()), api.MaxDistinctScan); ; {
		ranking, err := first(places)
		if err != nil {
			return ranking, false, err
		}
		if err := c.Corpus.View.Turn().Hold(entryBytes * len(ranking.Entries)); err != nil {
			return ranking, false, err
		}
		best, met, complete, err := c.collapse(ranking.Entries, limit+1) // One more shows that the list goes on.
		if err != nil {
			return ranking, false, err
		}

		isDone := len(best) >= limit || len(ranking.Entries) < places
		if !isDone && allGroups < 0 && places >= longWalk && c.Corpus.Columns.Numbered() {
			allGroups = c.upperBound()
		}
		isDone = isDone || complete == allGroups
		if isDone || places == api.MaxDistinctScan {
			mayGoOn := len(best) == limit && ranking.Total > len(ranking.Entries)
			ranking.Total = len(best)
			if mayGoOn {
				ranking.Total++
			}
			ranking.Entries = best[:min(len(best), limit)]
			return ranking, !isDone && met != allGroups, nil
		}

		// Expect twice as many items for each missing group as so far.
		expected := 2 * int64(places) * int64(limit+c.Shown.Len()) / int64(met)
		places = int(min(max(expected, 4*int64(places)), api.MaxDistinctScan))
	}
}

// upperBound returns the most groups that the ranking can have, or 0 if they are too many to count.
func (c Collapser) upperBound() int {
	count, isCut := CountGroups(c.Corpus, c.Distinct, c.Ranked()).Count()
	if isCut {
		return 0
	}
	return count
}

// collapse returns up to limit of entries: the first in each group that was not shown. If that one is marked as seen, the
// group's first unseen entry is included too, because a reserved position may need it. met is the number of groups that
// collapse has met, and complete the number of those that have an unseen entry.
func (c Collapser) collapse(entries []rank.Entry, limit int) (best []rank.Entry, met, complete int, err error) {
	const stepEntries = 64 // An entry may cause no read, which would count as a step of the turn.

	hasUnseen := make(map[string]bool, limit)
	var group []byte
	for i := 0; i < len(entries) && len(best) < limit; i++ {
		if i%stepEntries == 0 && c.Corpus.Columns.Err() != nil {
			break
		}

		x := &entries[i]
		group, err = c.appendGroup(group[:0], x)
		if err != nil {
			return nil, 0, 0, err
		}
		isComplete, isKnown := hasUnseen[string(group)]
		if isComplete || isKnown && x.Seen {
			continue
		}

		name := string(group)
		hasUnseen[name] = !x.Seen
		if !x.Seen {
			complete++
		}
		if !c.Shown.Has(name) {
			best = append(best, *x)
		}
	}
	return best, len(hasUnseen), complete, c.Corpus.Columns.Err()
}

// GroupOf returns the name of an entry's group.
func (c Collapser) GroupOf(x *rank.Entry) (string, error) {
	name, err := c.appendGroup(nil, x)
	return string(name), err
}

// appendGroup appends the result of GroupOf for x's item.
func (c Collapser) appendGroup(b []byte, x *rank.Entry) ([]byte, error) {
	if x.Number == 0 { // No column has the item yet.
		stored, _, err := c.Corpus.Item(x.ID)
		return append(b, c.Distinct.GroupOf(&rank.Item{ID: x.ID, Attrs: stored.Attrs})...), err
	}

	if name, isSole := c.Corpus.Columns.Attribute(string(c.Distinct)).SoleValue(append(b, valueGroup), x.Number); isSole {
		return name, nil
	}
	if x.ID == "" {
		x.ID = c.Corpus.Columns.ID(x.Number)
	}
	return append(append(b, itemGroup), x.ID...), nil
}

// Groups counts the groups among some items in a way that can be added up across shards. Members exchange it as JSON, so
// its field names must not change.
type Groups struct {
	// Values holds the little-endian 64-bit hashes of the distinct values, unordered. It has at most one more
	// than api.MaxGroups.
	Values []byte `json:"Values,omitempty"`
	Others int    `json:"Others,omitempty"` // items that are groups of their own
}

const hashBytes = 8

// CountGroups returns the Groups of items.
func CountGroups(c *corpus.Corpus, d Distinct, items text.Set) *Groups {
	const usualGroups = 1024 // Growing the set to this size would take a tenth of the count.
	hashes := make(hashSet, min(items.Len(), usualGroups))
	add := func(value []byte) uint32 {
		hashes.add(value)
		return columns.NoGroup + 1 // The groups need not be told apart.
	}

	others := 0
	c.Columns.Attribute(string(d)).SoleValues(items, add, func(_, group uint32) {
		if group == columns.NoGroup {
			others++
		}
	})
	return &Groups{Values: hashes.encode(), Others: others}
}

// GroupsOfHits is like CountGroups for hits that have their attributes.
func GroupsOfHits(d Distinct, hits []Hit) *Groups {
	hashes := hashSet{}
	var g Groups
	for i := range hits {
		if group := d.GroupOf(&hits[i].Ranked); group[0] == valueGroup {
			hashes.add([]byte(group[1:]))
		} else {
			g.Others++
		}
	}
	g.Values = hashes.encode()
	return &g
}

// Add adds the groups of another shard, which may be nil.
func (g *Groups) Add(other *Groups) {
	if other == nil {
		return
	}

	hashes := hashSet{}
	for _, values := range [][]byte{g.Values, other.Values} {
		for ; len(values) >= hashBytes; values = values[hashBytes:] {
			hashes.addHash(binary.LittleEndian.Uint64(values))
		}
	}
	g.Values = hashes.encode()
	g.Others += other.Others
}

// Count returns the number of groups. It counts at most api.MaxGroups values, and isCut reports that there are more.
func (g *Groups) Count() (count int, isCut bool) {
	values := len(g.Values) / hashBytes
	return min(values, api.MaxGroups) + g.Others, values > api.MaxGroups
}

// hashSet holds the hashes of up to one more than api.MaxGroups values.
type hashSet map[uint64]struct{}

func (s hashSet) add(value []byte) {
	h := fnv.New64a()
	h.Write(value)
	s.addHash(h.Sum64())
}

func (s hashSet) addHash(hash uint64) {
	if len(s) <= api.MaxGroups {
		s[hash] = struct{}{}
	}
}

func (s hashSet) encode() []byte {
	b := make([]byte, 0, hashBytes*len(s))
	for hash := range s {
		b = binary.LittleEndian.AppendUint64(b, hash)
	}
	return b
}
