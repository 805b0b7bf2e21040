package importer

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
)

// Many files mark a row without a rating with a sentinel value such as 0 or -1. The same values are real
// ratings in other files, so the user has to decide.

// unratedKey is the Guesses key for Choices.Unrated.
const unratedKey = "unrated"

// sentinels lists the numbers that commonly mean "not rated".
var sentinels = [...]float64{-9999, -999, -99, -9, -1, 0, 99, 999, 9999}

// unratedValues holds the values of the rating column that mean "not rated".
type unratedValues struct {
	list    string // in the syntax of --unrated; empty if there are none
	numbers []float64
}

// setUnrated applies --unrated, or the choice that was made for earlier files.
func (m *Mapping) setUnrated(r *table.Reader) error {
	switch given := m.choices.Unrated; {
	case !m.has(Rating) && len(given) > 0:
		return columnError("--unrated needs a rating column that decides the signal type; choose one with --rating-column")
	case !m.has(Rating):
		return nil
	case given != nil:
		m.unrated.list = strings.Join(given, ",")
	case !m.choices.AsBefore:
		m.unrated.list = m.choices.Earlier[unratedKey]
	}

	for _, value := range alternativesIn(m.unrated.list) {
		if n, err := strconv.ParseFloat(value, 64); err == nil {
			m.unrated.numbers = append(m.unrated.numbers, n)
		} else if value != "" {
			r.AddPlaceholder(m.Columns[Rating], value)
		}
	}
	return nil
}

// rating parses the rating of a row. unrated is set if the row becomes a view.
func (m *Mapping) rating(row table.Row) (rating float64, unrated bool, err error) {
	if m.unrated.list != "" && !m.filled(row, Rating) {
		return 0, true, nil
	}

	rating, err = m.number(row, Rating)
	return rating, err == nil && slices.Contains(m.unrated.numbers, rating), err
}

// lacksRating reports whether row has an item, but is refused for its empty rating.
func (m *Mapping) lacksRating(row table.Row) bool {
	needsRating := m.has(Rating) && m.unrated.list == ""
	return needsRating && m.filled(row, Item) && !m.filled(row, Rating)
}

// ratingRange is the range of the real ratings of a file, and the sentinels that lie outside it.
type ratingRange struct {
	lowest, highest float64
	sentinels       []float64
	rows            uint64 // the rows that have one of the sentinels
}

// withoutSentinels separates the accepted ratings into real ones and sentinels.
func (s *Survey) withoutSentinels() ratingRange {
	var r ratingRange
	seen := func(from, to float64) (values []float64, rows uint64) {
		for i, value := range sentinels {
			isAccepted := s.scale == nil || s.scale.has(bandOf(value))
			if from <= value && value <= to && isAccepted && s.sentinels[i] > 0 {
				values, rows = append(values, value), rows+s.sentinels[i]
			}
		}
		return values, rows
	}
	add := func(values []float64, rows uint64) {
		r.sentinels, r.rows = append(r.sentinels, values...), r.rows+rows
	}
	r.lowest, r.highest = s.MinRating, s.MaxRating

	// 99 is a real rating on a scale up to 100, but then the file has other ratings above 10.
	high, highRows := seen(99, math.Inf(1))
	if highRows > 0 && highRows == s.ratings.count(upToHundred, bands) && highRows < s.ratings.count(0, bands) {
		add(high, highRows)
		for _, b := range s.ratings[:upToHundred] {
			if b.Count > 0 {
				r.highest = b.max
			}
		}
	}

	// If nearly all rows are unrated, the real ratings are refused as outliers, or the file has none.
	hidesScale := r.highest <= 0 || r.highest <= 1 && s.ratings.count(upToFive, bands) > s.ratings[upToOne].Count

	// A signed scale has other negative ratings too, or is as short as -1 to 1 or -1 to 2.
	low, lowRows := seen(math.Inf(-1), -1)
	if lowRows > 0 && lowRows == s.ratings[negative].Count && (r.highest > 2 || hidesScale) {
		add(low, lowRows)
		r.lowest = 0
	}

	// 0 is a real rating on a signed scale and on a thumbs scale.
	if r.lowest >= 0 && (r.highest > 1 || hidesScale) {
		add(seen(0, 0))
	}
	slices.Sort(r.sentinels)
	return r
}

// checkUnrated reports the rows that may have no rating but do not become views.
func (s *Survey) checkUnrated(m *Mapping) {
	if s.emptyRatings > 0 {
		s.Warnings = append(s.Warnings, fmt.Sprintf("the import refuses %s without a rating; --unrated=empty imports such rows as views",
			words.Plural(s.emptyRatings, "row")))
	}

	r := s.withoutSentinels()
	_, isInherited := m.choices.Earlier[unratedKey]
	if r.rows == 0 || m.choices.Unrated != nil || isInherited {
		return
	}

	var values []string
	for _, value := range r.sentinels {
		values = append(values, fmt.Sprint(value))
	}

	m.doubt(`%s of %s rows have the rating %s, which often means "not rated"; pass --unrated=%s to import them as views, or --unrated= if they are real ratings`,
		words.Count(r.rows), words.Count(s.Events), strings.Join(values, " or "), strings.Join(values, ","))
}
