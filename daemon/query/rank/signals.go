package rank

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Ranking costs, relative to examining one item in memory.
const (
	stepCost = 4   // skipping a ranking entry read from the store
	rowCost  = 256 // reading a row from the store
)

// rated is an item in a popularity or personalized ranking.
type rated struct {
	id     string
	number uint32
	mass   entity.Mass
	rating uint64 // see Entry; 0 in a popularity ranking
}

// compare orders items by descending rating, then descending mass, then ascending id.
func (x rated) compare(y rated) int {
	if x.rating != y.rating {
		return cmp.Compare(y.rating, x.rating)
	}
	if x.mass != y.mass {
		return y.mass.Compare(x.mass)
	}
	return cmp.Compare(x.id, y.id)
}

// precedesAllFrom reports whether x sorts before p and every later entry in the popularity ranking. A rank is
// an upper bound on an item's mass, and equal ranks are ordered by ascending id.
func (x rated) precedesAllFrom(p *columns.Place) bool {
	order := x.mass.Compare(p.Rank)
	return order > 0 || order == 0 && x.id < string(p.ID())
}

// leaders is a top-k collector for selected items.
type leaders struct {
	selected *selection.Selection
	limit    int
	top      []rated // a heap once it is full
	// steered, if not nil, collects the items instead of top.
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

// last returns the item that a new item must beat. REQUIRES: l is full.
func (l *leaders) last() rated {
	if l.steered != nil {
		return l.steered.bar
	}
	return l.top[0]
}

// dismisses reports whether x cannot make the top k. If x's id has not been read yet, it survives a tie,
// because the empty id sorts first.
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

// errImpatient aborts a scan of the popularity ranking that has skipped too many items.
var errImpatient = errors.New("the walk along the ranking was abandoned")

// order provides two strategies for finding the same top items.
type order interface {
	// walk scans the popularity ranking until it has found enough selected items. It returns errImpatient
	// after skipping more than patience unselected items.
	walk(l *leaders, patience int) error
	// rate examines every item in members, at a constant cost per item.
	rate(l *leaders, members text.Set) error
}

// first returns the top limit selected items in order o, using whichever strategy is cheaper.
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
	sortInTurn(table, l.top, rated.compare)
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

// patience returns how many unselected items a scan of the ranking may skip before it costs as much as rating
// all members selected items. The result is negative if finding limit items is expected to cost more than
// that, assuming that the selected items are of average popularity.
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

// BySignals returns the top limit selected items by descending mass, then ascending id. Items without signals
// come last. Scores are computed as of now, in Unix milliseconds.
func BySignals(c *corpus.Corpus, selected *selection.Selection, pending corpus.Pending, limit int, now int64) (Ranking, error) {
	top, err := first(c.Columns, selected, limit, signalOrder{c, pending})
	entries := make([]Entry, len(top))
	for i, x := range top {
		entries[i] = Entry{Number: x.number, ID: x.id, Mass: x.mass, Score: c.Schema.Score(x.mass, now)}
	}
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// BySignals is like the BySignals function, but applies s's factors.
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

// HighestMass returns the mass of the most popular selected item.
func HighestMass(c *corpus.Corpus, selected *selection.Selection) (entity.Mass, error) {
	top, err := first(c.Columns, selected, 1, signalOrder{corpus: c})
	if len(top) == 0 {
		return entity.Mass{}, err
	}
	return top[0].mass, err
}

// signalOrder orders items by popularity.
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

// rate visits members in descending order of mass, so that it reads few ids unnecessarily.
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
