package rank

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/text"
)

// The costs of ranking, in multiples of looking at one item in memory.
const (
	stepCost = 4   // passing over an item of the ranking that is read from the store
	rowCost  = 256 // reading a row from the store
)

// rated is an item of an order by signals or for a user.
type rated struct {
	id     string
	number uint32
	mass   entity.Mass
	rating uint64 // see Entry; 0 in an order by signals
}

// compare orders items by falling rating, then by falling mass, then by rising id.
func (x rated) compare(y rated) int {
	if x.rating != y.rating {
		return cmp.Compare(y.rating, x.rating)
	}
	if x.mass != y.mass {
		return y.mass.Compare(x.mass)
	}
	return cmp.Compare(x.id, y.id)
}

// precedesAllFrom reports whether x precedes every item from a place of the ranking on. A rank is an upper bound for the item's mass,
// and equal ranks are ordered by rising id.
func (x rated) precedesAllFrom(p *columns.Place) bool {
	order := x.mass.Compare(p.Rank)
	return order > 0 || order == 0 && x.id < string(p.ID())
}

// leaders collects the first of the selected items that it is offered.
type leaders struct {
	selected *selection.Selection
	limit    int
	top      []rated // a heap once it is full
	// steered collects the items instead of top; nil: the order is not steered.
	steered *steeredLeaders
}

func newLeaders(selected *selection.Selection, limit int) *leaders {
	const page = 128 // A larger limit may never be reached.
	return &leaders{selected: selected, limit: limit, top: make([]rated, 0, min(limit, page))}
}

func (l *leaders) isFull() bool {
	if l.steered != nil {
		return l.steered.isFull()
	}
	return len(l.top) == l.limit
}

// last returns what the next item must precede. REQUIRES: l is full.
func (l *leaders) last() rated {
	if l.steered != nil {
		return l.steered.bar
	}
	return l.top[0]
}

// dismisses reports whether x comes too late. An x without its id is not dismissed by a tie, because no id is below the empty one.
func (l *leaders) dismisses(x rated) bool { return l.isFull() && x.compare(l.last()) > 0 }

func (l *leaders) offer(x rated) error {
	if l.dismisses(x) {
		return nil
	}
	if l.steered != nil {
		return l.steered.offer(l.selected, x)
	}
	admitted, err := l.selected.Admits(x.id, x.number)
	if admitted {
		l.top = keep(l.top, x, l.limit, rated.compare)
	}
	return err
}

// errImpatient ends a walk along the ranking that has passed over too many items.
var errImpatient = errors.New("the walk along the ranking was abandoned")

// order has two ways to the same leaders.
type order interface {
	// walk goes along the ranking of all items until it has met enough selected ones. It may pass over so many others. Errors:
	// errImpatient, or those of the store.
	walk(l *leaders, patience int) error
	// rate looks at each of the selected items, which costs the same for all of them.
	rate(l *leaders, members text.Set) error
}

// first returns the first of the selected items in an order, at most limit, by whichever way is cheaper.
func first(table *columns.Columns, selected *selection.Selection, limit int, o order) ([]rated, error) {
	if limit <= 0 {
		return nil, nil
	}

	l, err := newLeaders(selected, limit), errImpatient
	if selected.IsLazy() { // The most popular items usually fill the page, and then no whole column is read.
		err = o.walk(l, popularItems)
	}
	if errors.Is(err, errImpatient) {
		l, err = firstDecided(table, selected.Decided(), limit, o)
	}
	slices.SortFunc(l.top, rated.compare)
	return l.top, err
}

// firstDecided is first for a selection that is not lazy.
func firstDecided(table *columns.Columns, selected *selection.Selection, limit int, o order) (*leaders, error) {
	members, steps := selected.Members(), math.MaxInt
	if members != nil {
		steps = patience(table, members.Len(), limit)
	}
	if steps >= 0 {
		l := newLeaders(selected, limit)
		if err := o.walk(l, steps); !errors.Is(err, errImpatient) {
			return l, err
		}
	}

	l := newLeaders(selected, limit)
	return l, o.rate(l, members)
}

// patience returns over how many other items a walk along the ranking may pass, until it has cost as much as rating so many members. It
// is negative if a walk for limit items is expected to take more, given that the members are as popular as other items.
func patience(table *columns.Columns, members, limit int) int {
	if members == 0 {
		return -1
	}

	cost := members
	if !table.Scores.HasMasses() {
		cost *= rowCost
	}
	steps := min(cost, columns.TopItems) + cost/stepCost
	if limit*table.Items()/members > steps {
		return -1
	}
	return steps
}

// BySignals returns the first selected items by falling mass, then by rising id, at most limit. Items without signals come last. Their
// scores are those at now, a Unix time in milliseconds. Errors: those of the store.
func BySignals(c *corpus.Corpus, selected *selection.Selection, pending corpus.Pending, limit int, now int64) (Ranking, error) {
	top, err := first(c.Columns, selected, limit, signalOrder{c, pending})
	entries := make([]Entry, len(top))
	for i, x := range top {
		entries[i] = Entry{Number: x.number, ID: x.id, Mass: x.mass, Score: c.Schema.Score(x.mass, now)}
	}
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// BySignals is the function BySignals with the factors.
func (s *Steering) BySignals(c *corpus.Corpus, selected *selection.Selection, pending corpus.Pending, limit int, now int64) (Ranking, error) {
	if s == nil {
		return BySignals(c, selected, pending, limit, now)
	}

	top, err := s.first(c.Columns, selected, limit, signalOrder{c, pending}, byMass)
	entries := make([]Entry, len(top))
	for i, x := range top {
		entries[i] = Entry{Number: x.number, ID: x.id, Mass: x.mass, Score: c.Schema.Score(x.product, now), Factors: x.factors}
	}
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// HighestMass returns the mass of the most popular of the selected items. Errors: those of the store.
func HighestMass(c *corpus.Corpus, selected *selection.Selection) (entity.Mass, error) {
	top, err := first(c.Columns, selected, 1, signalOrder{corpus: c})
	if len(top) == 0 {
		return entity.Mass{}, err
	}
	return top[0].mass, err
}

// signalOrder is the order by signals.
type signalOrder struct {
	corpus  *corpus.Corpus
	pending corpus.Pending
}

func (o signalOrder) walk(l *leaders, patience int) error {
	if err := o.offerPending(l); err != nil {
		return err
	}

	table := o.corpus.Columns
	for p := range table.Scores.Ranking {
		if l.isFull() && l.last().precedesAllFrom(p) {
			break
		}
		if !l.selected.Has(p.Number) {
			patience--
			if patience < 0 {
				return errImpatient
			}
			continue
		}

		x := rated{number: p.Number, mass: table.Scores.MassAt(p)}
		if l.dismisses(x) {
			continue
		}
		x.id = string(p.ID())
		if err := o.offer(l, x); err != nil {
			return err
		}
	}
	return nil
}

// rate takes the members by falling mass, so that it needs the ids of few others.
func (o signalOrder) rate(l *leaders, members text.Set) error {
	if err := o.offerPending(l); err != nil {
		return err
	}

	type member struct {
		mass   entity.Mass
		number uint32
	}
	table := o.corpus.Columns
	var withSignals []member
	numbers := slices.Collect(members.All())
	others := numbers[:0]
	for i, mass := range table.Scores.Masses(numbers) {
		if mass != (entity.Mass{}) {
			withSignals = append(withSignals, member{mass, numbers[i]})
		} else {
			others = append(others, numbers[i])
		}
	}

	for q := makeQueue(withSignals, func(a, b member) int { return a.mass.Compare(b.mass) }); len(q.items) > 0; {
		next := q.pop()
		x := rated{number: next.number, mass: next.mass}
		if l.dismisses(x) {
			return nil
		}
		x.id = table.ID(x.number)
		if err := o.offer(l, x); err != nil {
			return err
		}
	}
	if l.dismisses(rated{}) {
		return nil
	}
	for _, n := range others {
		if err := o.offer(l, rated{id: table.ID(n), number: n}); err != nil {
			return err
		}
	}
	return nil
}

// offer offers an item, unless offerPending has done so.
func (o signalOrder) offer(l *leaders, x rated) error {
	if _, isPending := o.pending.Signals[x.id]; isPending {
		return nil
	}
	return l.offer(x)
}

// offerPending offers the items with pending signals, whose masses differ from those in the state.
func (o signalOrder) offerPending(l *leaders) error {
	if len(o.pending.Signals) == 0 {
		return nil
	}

	var row entity.Row
	for _, id := range o.pending.Items() {
		found, err := o.corpus.FindRow(id, &row)
		if err != nil {
			return err
		}
		if !found || !row.Exists {
			continue
		}
		o.pending.Observe(o.corpus.Schema, id, &row)
		if err := l.offer(rated{id: id, number: row.Number, mass: row.Mass()}); err != nil {
			return err
		}
	}
	return nil
}
