package console

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

const (
	seekPages  = 24 // the most pages that seekNewest reads
	seekEnough = 64 // changes that fill a feeds.Tail
)

// tailRead is one page of a feed.
type tailRead struct {
	changes  []api.Change
	position string // after the page
	full     bool   // more changes may follow
}

// logPlace is a log position, given as an entry index and the number of that entry's records to skip.
type logPlace struct{ entry, records uint64 }

// logPlaceOf parses the change feed position id.
func logPlaceOf(id string) (position.History, logPlace, error) {
	p, err := position.Parse(id)
	place := logPlace{entry: p.Next()}
	if p.Record != position.Whole {
		place.records = p.Record + 1
	}
	return p.History, place, err
}

func (p logPlace) position(history position.History) string {
	if p.records == 0 {
		return position.Position{History: history, Index: p.entry - 1, Record: position.Whole}.String()
	}
	return position.Position{History: history, Index: p.entry, Record: p.records - 1}.String()
}

// placeBetween returns a place after early and before late, or early if there is none.
func placeBetween(early, late logPlace) logPlace {
	switch {
	case early.entry == late.entry:
		return logPlace{early.entry, (early.records + late.records) / 2}
	case early.entry+1 == late.entry: // The size of the entry is not known.
		return logPlace{early.entry, 2*early.records + tailPage/2}
	}
	return logPlace{entry: (early.entry + late.entry) / 2}
}

// seekNewest returns a page of the newest changes after from. end is a recent end-of-log position.
//
// A feed can only be read forwards, and an entry can hold any number of changes, so seekNewest
// binary-searches for a position from which one page reaches the end and still fills the screen. The page is
// full only if changes arrive too fast for any page to reach the end.
func seekNewest(read func(after string) (tailRead, error), from, end string) (tailRead, error) {
	history, early, err := logPlaceOf(from)
	if err != nil {
		return tailRead{}, err
	}
	_, late, err := logPlaceOf(end)
	if err != nil {
		return tailRead{}, err
	}
	late.entry = max(late.entry, early.entry+1)
	if late.entry-early.entry > tailPage {
		early = logPlace{entry: late.entry - tailPage}
	}
	best := tailRead{full: true}
	for range seekPages {
		at := placeBetween(early, late)
		if at == early {
			break
		}
		page, err := read(at.position(history))
		if err != nil {
			return tailRead{}, err
		}
		if !page.full || best.full {
			best = page
		}
		switch {
		case page.full:
			early = at
		case len(page.changes) >= seekEnough:
			return page, nil
		default:
			late = at
		}
	}
	return best, nil
}
