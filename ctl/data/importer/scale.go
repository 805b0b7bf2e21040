package importer

import (
	"fmt"
	"math"
	"strconv"
)

// Ratings are grouped into bands, chosen so that every common rating scale consists of whole bands.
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
	upTo     []uint64 // the number of ratings up to each of Survey.limits
}

// scale is the inclusive range of bands that a file's ratings fall in.
type scale struct{ low, high int }

// The Guesses keys for the dislike threshold and the rating scale. The scale is empty if the threshold was
// set by a flag.
const (
	limitKey = "dislike-up-to"
	scaleKey = "scale"
)

// String encodes s for storage in Guesses.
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

// few reports whether n ratings are few enough to be outliers: at most 1% of the total, or a single rating
// among three or more.
func (r *ratingBands) few(n uint64) bool {
	all := r.count(0, bands)
	return n <= all/100 || n == 1 && all > 2
}

// scaleOf returns the smallest scale that covers all ratings except outliers.
func scaleOf(ratings *ratingBands) scale {
	count, few := ratings.count, ratings.few
	s := scale{low: negative, high: upToOne}
	// A thumbs scale has both up and down votes. If either is missing, treat ratings up to 5 as stars rather
	// than outliers.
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

// outlier returns the rejection message for a rating outside scale s.
func (m *Mapping) outlier(rating string, s scale) string {
	others := fmt.Sprintf("are at most %v", bandTops[s.high])
	if s.low > negative && rating[0] == '-' {
		others = "are not negative"
	}
	return fmt.Sprintf("the rating (column %s) is %s, but the others %s; pass --dislike-up-to to accept any rating, or --unrated if it means \"not rated\"",
		m.Columns[Rating], rating, others)
}
