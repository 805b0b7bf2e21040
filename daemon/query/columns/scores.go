package columns

import (
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Scores provides the signal-based scores of a collection's items: their masses, ranking and trends. It is
// part of Columns, which reports its errors.
type Scores struct {
	columns *Columns

	top          *top     // nil until first use
	signals      *signals // if nil, masses are read from rows
	signalsKnown bool

	row entity.Row // scratch
}

// Mass returns entity.Row.Mass of item n; zero if there is no such item.
func (sc *Scores) Mass(n uint32) entity.Mass { return sc.slot(n, nil).mass }

// Rank returns entity.Row.Rank of item n; zero if there is no such item.
func (sc *Scores) Rank(n uint32) entity.Mass {
	x := sc.slot(n, nil)
	return x.mass.Rank(x.rounded)
}

// Masses returns the Mass of each item in numbers. It is several times faster than calling Mass in a loop.
func (sc *Scores) Masses(numbers []uint32) []entity.Mass {
	return sc.ofSlots(numbers, func(x *slot) entity.Mass { return x.mass })
}

// Ranks is like Masses, but returns each item's Rank.
func (sc *Scores) Ranks(numbers []uint32) []entity.Mass {
	return sc.ofSlots(numbers, func(x *slot) entity.Mass { return x.mass.Rank(x.rounded) })
}

func (sc *Scores) ofSlots(numbers []uint32, of func(*slot) entity.Mass) []entity.Mass {
	masses := make([]entity.Mass, len(numbers))
	for from := 0; from < len(numbers); from += slotsAtOnce {
		some := numbers[from:min(from+slotsAtOnce, len(numbers))]
		if sc.HasMasses() && sc.signals.gather(masses[from:], some, of, sc.columns.view.Revision()) {
			continue
		}
		for i, n := range some {
			masses[from+i] = of(new(sc.slot(n, nil)))
		}
	}
	return masses
}

// MassAt returns entity.Row.Mass for the ranking entry p, whose item may not have a number.
func (sc *Scores) MassAt(p *Place) entity.Mass {
	if p.Rank == (entity.Mass{}) {
		return p.Rank
	}
	return sc.slot(p.Number, p.ID()).mass
}

// slot returns the mass of item n, whose id may be unknown.
func (sc *Scores) slot(n uint32, id []byte) slot {
	if n != 0 && sc.HasMasses() {
		if x, ok := sc.signals.get(n, sc.columns.view.Revision()); ok {
			return x
		}
	}
	row := sc.rowOf(n, id)
	return slot{mass: row.Mass(), rounded: row.Rounded()}
}

// rowOf returns the row of item n, whose id may be unknown; an empty one if there is no such item. It is valid until the next call.
func (sc *Scores) rowOf(n uint32, id []byte) *entity.Row {
	if id == nil {
		id = []byte(sc.columns.ID(n))
	}
	if len(id) == 0 || sc.columns.err != nil {
		return &entity.Row{}
	}

	sc.columns.key = entity.AppendRowKey(sc.columns.key[:0], sc.columns.schema.ID, id)
	record, ok, err := sc.columns.view.Get(sc.columns.key)
	if ok {
		err = sc.row.Decode(record)
	} else if err == nil {
		err = errors.New("an item without a row")
	}
	if err != nil {
		sc.columns.fail(fmt.Errorf("read row of item %q: %w", id, err))
		return &entity.Row{}
	}
	return &sc.row
}
