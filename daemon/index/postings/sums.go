package postings

import (
	"bytes"
	"fmt"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Sums compare the tables of the search index with each other: the sums over all occurrences of terms in items must be equal.
type Sums struct {
	terms, postings uint64 // hashes of term, item and weight, as the terms and as the postings have them
	had, counted    uint64 // hashes of the term alone, and those of heads multiplied by their number of items

	items, indexed   uint64 // number of items with terms, and as the indexes have it
	length, measured uint64 // likewise, the sum of their lengths

	merging entity.Merging // of the collection whose runs are added
	merged  entity.CollectionID
}

// Check returns an error if the tables differ.
func (s *Sums) Check() error {
	switch {
	case s.terms != s.postings:
		return fmt.Errorf("the postings do not match the items' terms")
	case s.had != s.counted:
		return fmt.Errorf("a term's recorded item count does not match the items that contain it")
	case s.items != s.indexed || s.length != s.measured:
		return fmt.Errorf("%d items have terms, of length %d, and the indexes have %d and %d", s.items, s.length, s.indexed, s.measured)
	}
	return nil
}

// Add adds the pair under key, if it is of the search index. Pairs come in the order of their keys.
func (s *Sums) Add(key, value []byte) error {
	if entity.IsIndex(key) {
		x, err := entity.DecodeIndex(value)
		s.indexed += uint64(x.Items)
		s.measured += x.Length
		return err
	}
	part, c, term := entity.ParseIndexKey(key)
	switch part {
	case entity.PartTerms:
		all, err := text.DecodeTerms(nil, value)
		if err != nil || len(all) == 0 {
			return fmt.Errorf("item number %d: %w", entity.NumberIn(key), text.ErrPostings)
		}
		s.items++
		s.length += text.LengthOf(value)
		for _, t := range all {
			h := hashTerm(c, t.Text)
			s.had += h
			s.terms += occurrence(h, entity.NumberIn(key), t.Weight)
		}
	case entity.PartPostings:
		head, err := text.DecodeHead(value)
		if err != nil {
			return err
		}
		h := hashTerm(c, term)
		s.counted += h * uint64(head.Items)
		return text.EachPosting(head.Newest, func(n uint32, w text.Weight) { s.postings += occurrence(h, n, w) })
	case entity.PartOlder:
		h := hashTerm(c, term)
		return text.EachPosting(value, func(n uint32, w text.Weight) { s.postings += occurrence(h, n, w) })
	case entity.PartRuns:
		return s.addRun(c, entity.RunIn(key), value)
	}
	return nil
}

// addRun adds a run of a collection, after the record of Merging if there is one: its number is 0.
func (s *Sums) addRun(c entity.CollectionID, number uint64, record []byte) (err error) {
	if number == 0 {
		s.merged = c
		s.merging, err = entity.DecodeMerging(bytes.Clone(record))
		return err
	}
	if s.merged != c {
		s.merged, s.merging = c, entity.Merging{}
	}
	run, err := text.OpenRun(record, s.merging.FromOf(number))
	if err != nil {
		return err
	}
	for changes, err := range (text.Runs{run}).From(nil) {
		if err != nil {
			return err
		}
		h := hashTerm(c, changes.Term)
		s.counted += h * uint64(len(changes.Added)-len(changes.Removed))
		for _, p := range changes.Added {
			s.postings += occurrence(h, p.Number, p.Weight)
		}
		for _, p := range changes.Removed {
			s.postings -= occurrence(h, p.Number, p.Weight)
		}
	}
	return nil
}

// Postings returns a sum over the postings that were added, by which members can compare them.
func (s *Sums) Postings() uint64 { return s.postings ^ s.counted }

// fnvPrime is the multiplier of FNV-1a.
const fnvPrime = 1099511628211

// hashTerm is FNV-1a.
func hashTerm(c entity.CollectionID, term []byte) uint64 {
	h := 14695981039346656037 + uint64(c)
	for _, b := range term {
		h = (h ^ uint64(b)) * fnvPrime
	}
	return h
}

// occurrence mixes the hash of a term with an item and the term's weight there.
func occurrence(term uint64, number uint32, w text.Weight) uint64 {
	h := term ^ (uint64(number)<<8|uint64(w))*0x9e3779b97f4a7c15
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	return h ^ h>>27
}
