package present

import (
	"bytes"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// extremes are the lowest and the highest number so far.
type extremes struct {
	bounds api.Bounds
	found  bool

	low, high       value.Abbreviation
	lowest, highest []byte // values with these abbreviations
}

// Bounds returns the lowest and the highest number of an attribute among items, or false if none of them has a number.
func Bounds(c *corpus.Corpus, path string, items text.Set) (api.Bounds, bool) {
	attribute, e := c.Columns.Attribute(path), extremes{low: ^value.Abbreviation(0)}
	for block, offsets := range c.Blocks(items) {
		if bounds := attribute.Bounds(block); bounds.Empty() || e.low < bounds.Low && bounds.High < e.high {
			continue
		}
		for b, some := range attribute.Blocks(block, offsets) {
			for offset := range some.All {
				for _, code := range b.Codes(offset) {
					e.widen(b, code)
				}
			}
		}
	}
	return e.bounds, e.found
}

// widen makes e include a value of a block, if that is a number. Few values need to be parsed: those that may be new bounds, and of
// equal ones only the first.
func (e *extremes) widen(b *column.Block, code uint32) {
	short := b.Abbreviation(code)
	if short.Kind() != value.KindNumber || e.low < short && short < e.high {
		return
	}
	raw := b.Value(code)
	if bytes.Equal(raw, e.lowest) || bytes.Equal(raw, e.highest) {
		return
	}
	n, ok := value.Number(raw)
	if !ok {
		return
	}

	if !e.found {
		e.bounds, e.found = api.Bounds{Min: n, Max: n}, true
	}
	e.bounds = api.Bounds{Min: min(e.bounds.Min, n), Max: max(e.bounds.Max, n)}
	if short <= e.low {
		e.low, e.lowest = short, raw
	}
	if short >= e.high {
		e.high, e.highest = short, raw
	}
}
