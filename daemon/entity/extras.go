package entity

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// extra is an optional setting of a Schema. Extras end the record of a collection, in the state and in the log, so a new
// setting needs a new tag and no new format. They need the capability finding.
//
//	| count uvarint | extra … |, by ascending tag
//	extra | tag uvarint | length uvarint | value |
type extra struct {
	tag uint64 // from 1; it never changes its meaning
	// encode returns the value of the setting; empty: it has its default, and is left out. Equal settings have equal values.
	encode func(s *Schema) []byte
	// decode sets the setting from a value, which it must not keep; empty: to its default. The other fields of s are set.
	decode func(s *Schema, value []byte) error
}

// extras has every extra, by ascending tag.
var extras = []extra{
	{1, encodeSynonyms, decodeSynonyms},
	meaningsExtra,
	startExtra,
	countExtra(5, MinPanelEntries, MaxPanelEntries, func(s *Schema) *int { return &s.PanelEntries }),
	countExtra(6, 1, MaxLikeMinUsers, func(s *Schema) *int { return &s.LikeMinUsers }),
	retentionExtra,
	analysisExtra,
	switchExtra(9, func(s *Schema) *bool { return &s.Links }),
	switchExtra(10, func(s *Schema) *bool { return &s.Plain }),
}

// Extras returns the encoding of the optional settings of s; nil: all have their defaults.
func (s *Schema) Extras() []byte {
	var b []byte
	count := uint64(0)
	for _, x := range extras {
		if value := x.encode(s); len(value) > 0 {
			b = append(binary.AppendUvarint(binary.AppendUvarint(b, x.tag), uint64(len(value))), value...)
			count++
		}
	}
	if count == 0 {
		return nil
	}
	return append(binary.AppendUvarint(nil, count), b...)
}

// ReadExtras reads what Extras returned, which was not nil. Errors are left in d.
func (s *Schema) ReadExtras(d *fields.Reader) {
	count, last := d.Count(1), uint64(0)
	if count == 0 {
		d.Failf("an empty list of optional settings")
	}
	for ; count > 0 && d.Err() == nil; count-- {
		tag, value := d.Uvarint(), d.Bytes()
		i := slices.IndexFunc(extras, func(x extra) bool { return x.tag == tag })
		if i < 0 || tag <= last || len(value) == 0 {
			d.Failf("optional setting %d is unknown, empty or out of order", tag)
			return
		}
		if err := extras[i].decode(s, value); err != nil {
			d.Failf("optional setting %d: %v", tag, err)
		}
		last = tag
	}
}

// copyExtras gives s the optional settings of from, which is valid.
func (s *Schema) copyExtras(from *Schema) {
	for _, x := range extras {
		_ = x.decode(s, x.encode(from)) // what a valid schema encodes can be decoded
	}
}
