package layer

import (
	"bytes"
	"slices"
	"sort"
)

// Range is the keys in [Lower, Upper). It is read-only.
type Range struct{ Lower, Upper []byte }

// ranges is an immutable, sorted list of ranges that neither overlap nor touch.
type ranges []Range

// with returns the union of all and r.
func (all ranges) with(r Range) ranges {
	from := sort.Search(len(all), func(i int) bool { return bytes.Compare(all[i].Upper, r.Lower) >= 0 })
	to := sort.Search(len(all), func(i int) bool { return bytes.Compare(all[i].Lower, r.Upper) > 0 })
	if from < to && bytes.Compare(all[from].Lower, r.Lower) < 0 {
		r.Lower = all[from].Lower
	}
	if from < to && bytes.Compare(all[to-1].Upper, r.Upper) > 0 {
		r.Upper = all[to-1].Upper
	}
	return slices.Concat(all[:from], ranges{r}, all[to:])
}

// covering returns the range that contains key, or nil if none does.
func (all ranges) covering(key []byte) *Range {
	i := sort.Search(len(all), func(i int) bool { return bytes.Compare(all[i].Upper, key) > 0 })
	if i < len(all) && bytes.Compare(all[i].Lower, key) <= 0 {
		return &all[i]
	}
	return nil
}
