package rank

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// fadeDays sets how slowly an interest fades in the order of Again. It counts half after three times as many days.
const fadeDays = 30

// Again returns the top limit selected items among a user's choices, by how often and how recently they were chosen.
// now is in Unix milliseconds. s may be nil.
func (s *Steering) Again(table *columns.Columns, selected *selection.Selection, choices []panel.Choice, now int64, limit int) (Ranking, error) {
	var all []Entry
	for _, choice := range choices {
		if !selected.Has(choice.Number) {
			continue
		}

		x := Entry{Number: choice.Number, Score: againScore(choice, now), Count: choice.Count()}
		if s != nil {
			x.Factors = s.factorsOf(x.Number)
			x.Score *= x.Factors.Product()
		}
		all = append(all, x)
	}
	slices.SortFunc(all, compareScores)

	// Masses and ids only break ties, so they are read for one group of equal scores at a time.
	var top []Entry
	for len(all) > 0 && len(top) < limit {
		tied := 1
		for tied < len(all) && compareScores(all[0], all[tied]) == 0 {
			tied++
		}

		admitted, err := admitTied(table, selected, all[:tied])
		if err != nil {
			return Ranking{}, err
		}
		top = append(top, admitted...)
		all = all[tied:]
	}

	top = top[:min(len(top), max(limit, 0))]
	return Ranking{Entries: top, Total: len(top)}, nil
}

// againScore adds up the days on which an item was chosen. Each counts 1/sqrt(1 + age/fadeDays). Ages are measured at
// the end of the current day, so that the scores stay the same while a user pages through them.
func againScore(choice panel.Choice, now int64) float64 {
	today := entity.DayOf(now)
	weight := func(age float64) float64 { return 1 / math.Sqrt(1+max(age, 0)/fadeDays) }

	// The latest interest has an exact time, which orders the items of one day.
	latest := float64(choice.At) / float64(24*time.Hour/time.Millisecond)
	score := weight(float64(today) + 1 - latest)

	for _, earlier := range choice.Days[:len(choice.Days)-1] {
		score += weight(float64(today) + 1 - float64(earlier.Day()))
	}
	return score
}

func compareScores(a, b Entry) int {
	return cmp.Or(cmp.Compare(b.Score, a.Score), a.Factors.Compare(b.Factors))
}

// admitTied drops the entries that are deleted or excluded, and sorts the rest by descending mass, then ascending id.
func admitTied(table *columns.Columns, selected *selection.Selection, entries []Entry) (admitted []Entry, _ error) {
	for _, x := range entries {
		x.ID = table.ID(x.Number)
		if x.ID == "" {
			continue
		}

		ok, err := selected.Admits(x.ID, x.Number)
		if err != nil {
			return nil, err
		}
		if ok {
			x.Mass = table.Scores.Mass(x.Number)
			admitted = append(admitted, x)
		}
	}

	slices.SortFunc(admitted, func(a, b Entry) int { return cmp.Or(b.Mass.Compare(a.Mass), cmp.Compare(a.ID, b.ID)) })
	return admitted, nil
}

// ExplainAgain returns the parts of the score of an entry that Again has ranked.
func ExplainAgain(x *Entry) *Explanation {
	return &Explanation{Personal: x.Score / x.Factors.Product(), Count: x.Count}
}
