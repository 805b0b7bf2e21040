package selection

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// Bounds on what a search reads to check its phrases, in each shard. The index has no positions, so it reads the items that have
// all words of a phrase and satisfy the rest of the request.
const (
	maxPhraseItems = 100_000
	maxPhraseBytes = 64 << 20
)

// tooCommon returns the error for phrases that would require reading too many items or bytes.
func tooCommon(have, limit int, unit string) error {
	const detail = "the words of its phrases are too common: at least %d %s would have to be read, limit %d; add a rarer word to the phrase, or a filter"
	return api.BadField("q", detail, have, unit, limit).Exceeds(float64(have), float64(limit), unit)
}

// keepPhrases restricts s to the items that contain the required phrases and none of the excluded ones. It
// may return a tooCommon error.
func (s *Selection) keepPhrases(phrases []interpret.Constraint) error {
	var open []interpret.Constraint
	for _, p := range phrases {
		if p.NeedsItems() {
			open = append(open, p)
		}
		if !p.Not || !p.NeedsItems() {
			having := s.corpus.CopySet(p.Possible)
			s.demand(p, having)
		}
	}
	if len(open) == 0 {
		return nil
	}

	found, err := s.findPhrases(open)
	if err != nil {
		return err
	}
	for i, p := range open {
		s.demand(p, found[i])
	}
	return nil
}

// demand applies phrase p to s. having holds the items whose text contains the phrase, and s takes ownership
// of it.
func (s *Selection) demand(p interpret.Constraint, having text.Set) {
	having.AddAll(p.Certain)
	for _, number := range p.Spared {
		if p.Not {
			having.Delete(number)
		} else {
			having.Add(number)
		}
	}
	s.narrow(having, p.Not)
}

// findPhrases returns, for each phrase, a new set of the items that contain it. It reads each item at most
// once, and only if the item is still selected.
func (s *Selection) findPhrases(phrases []interpret.Constraint) ([]text.Set, error) {
	c := s.corpus
	read, found := c.NewSet(), make([]text.Set, len(phrases))
	for i, p := range phrases {
		read.AddAll(p.Possible)
		found[i] = c.NewSet()
	}
	s.settle()
	s.keepListed(read)
	if n := read.Len(); n > maxPhraseItems {
		return nil, tooCommon(n, maxPhraseItems, "items")
	}

	finder := interpret.NewPhraseFinder(interpret.NewLexer(c.Schema, c.Analyzer()), phrases)
	size := 0
	return found, c.Each(read, func(number uint32, attrs []byte) error {
		size += len(attrs)
		if size > maxPhraseBytes {
			return tooCommon(size, maxPhraseBytes, "bytes")
		}
		finder.Find(attrs, func(phrase int) { found[phrase].Add(number) })
		return nil
	})
}
