package importer

import (
	"fmt"
	"math"
	"strconv"
)

// A band is a range of ratings that all usual scales either include or exclude.
const (
	negative = iota
	zero
	upToOne
	upToFive
	upToTen
	upToHundred
	higher
	bands
)

// bandTops holds the highest rating in each band.
var bandTops = [bands]float64{-math.SmallestNonzeroFloat64, 0, 1, 5, 10, 100, math.Inf(1)}

func bandOf(rating float64) (band int) {
	for rating > bandTops[band] {
		band++
	}
	return band
}

// ratingBand summarizes the ratings of one band.
type ratingBand struct {
	Tally
	min, max float64
}

// scale is the range of bands, both included, that the ratings of a file belong to.
type scale struct{ low, high int }

// The keys of Guesses for the highest rating that is a dislike, and for the scale, which is empty if a flag has given that limit.
const (
	limitKey = "dislike-up-to"
	scaleKey = "scale"
)

// String returns the scale as Guesses has it.
func (s *scale) String() string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf("%d %d", s.low, s.high)
}

// earlierScale returns the dislike threshold of earlier files, if any, and their scale, which is nil if any
// rating is accepted.
func earlierScale(earlier Guesses) (limit *float64, s *scale) {
	if n, err := strconv.ParseFloat(earlier[limitKey], 64); err == nil {
		limit = &n
	}
	s = new(scale)
	if _, err := fmt.Sscan(earlier[scaleKey], &s.low, &s.high); err != nil || s.low < 0 || s.low > s.high || s.high >= bands {
		s = nil
	}
	return limit, s
}

// ratingBands summarizes the ratings of a file.
type ratingBands [bands]ratingBand

// count returns the number of ratings in the bands [from, to).
func (r *ratingBands) count(from, to int) (n uint64) {
	for _, b := range r[from:to] {
		n += b.Count
	}
	return n
}

// few reports whether n ratings are outliers: one of at least three, or at most 1 % of them.
func (r *ratingBands) few(n uint64) bool {
	all := r.count(0, bands)
	return n <= all/100 || n == 1 && all > 2
}

// scaleOf returns the smallest scale that leaves out only outliers.
func scaleOf(ratings *ratingBands) scale {
	count, few := ratings.count, ratings.few
	s := scale{low: negative, high: upToOne}
	// Thumbs have ratings up and down. Without both, a higher rating shows that the others are stars.
	if count(negative, upToOne) == 0 || ratings[upToOne].Count == 0 {
		s.high = upToFive
	}
	for !few(count(s.high+1, bands)) {
		s.high++
	}
	if count(upToFive, s.high+1) > 0 && few(ratings[negative].Count+count(s.high+1, bands)) {
		s.low = zero
	}
	return s
}

func (s scale) has(band int) bool { return s.low <= band && band <= s.high }

// outlier returns the reason for which a rating outside of the scale is refused.
func (m *Mapping) outlier(rating string, s scale) string {
	others := fmt.Sprintf("are at most %v", bandTops[s.high])
	if s.low > negative && rating[0] == '-' {
		others = "are not negative"
	}
	return fmt.Sprintf("the rating (column %s) is %s, but the others %s; pass --dislike-up-to to accept any rating", m.Columns[Rating], rating, others)
}
