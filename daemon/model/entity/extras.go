package entity

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/fields"
)

// extra is an optional Schema setting. Extras are stored at the end of a collection's record, in both the
// state and the log, so a new setting needs only a new tag rather than a new format. They require the finding
// capability.
//
//	| count uvarint | extra … |, by ascending tag
//	extra | tag uvarint | length uvarint | value |
type extra struct {
	tag uint64 // starts at 1; never reused
	// encode returns the setting's canonical encoding. It is empty for the default, which is then omitted.
	encode func(s *Schema) []byte
	// decode sets the setting from value, which it must not retain. An empty value means the default. The
	// other fields of s are already set.
	decode func(s *Schema, value []byte) error
}

// extras lists all optional settings in ascending tag order.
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
	{11, func(s *Schema) []byte { return []byte(s.PlacedAs) }, decodePlacedAs},
	rulesExtra,
}

func decodePlacedAs(s *Schema, value []byte) error {
	s.PlacedAs = string(value)
	if len(value) > MaxIDBytes {
		return fmt.Errorf("a name of %d bytes, limit %d", len(value), MaxIDBytes)
	}
	return nil
}

// Extras encodes the optional settings of s. It returns nil if all have their defaults.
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

// ReadExtras decodes a non-nil result of Extras into s. Errors are recorded in d.
func (s *Schema) ReadExtras(d *fields.Reader) {
	s.borrowExtras(d)
	s.Rules = Rules(strings.Clone(string(s.Rules)))
}

// borrowExtras is like ReadExtras, but s.Rules shares its memory with the input of d.
func (s *Schema) borrowExtras(d *fields.Reader) {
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

// copyExtras copies the optional settings of from, which must be valid, into s.
func (s *Schema) copyExtras(from *Schema) {
	for _, x := range extras {
		_ = x.decode(s, x.encode(from)) // A valid schema always round-trips.
	}
}
