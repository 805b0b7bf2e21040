package entity

import (
	"encoding/binary"
	"fmt"

	"github.com/tidaldb/tidal/daemon/fields"
)

// StartMass returns the initial mass of an item created at the given time, in Unix milliseconds. See
// Schema.NewItemMilli.
func (c *Collection) StartMass(at int64) Mass {
	return MakeMass(c.NewItemMilli*MilliPerWeight, c.Tick(at))
}

// startExtra stores Schema.NewItemMilli.
//
//	| score uvarint, milli |
var startExtra = extra{
	tag: 4,
	encode: func(s *Schema) []byte {
		if s.NewItemMilli == 0 {
			return nil
		}
		return binary.AppendUvarint(nil, s.NewItemMilli)
	},
	decode: func(s *Schema, value []byte) error {
		s.NewItemMilli = 0
		if len(value) == 0 {
			return nil
		}
		d := fields.MakeReader(value)
		s.NewItemMilli = d.Uvarint()
		if s.NewItemMilli == 0 {
			d.Failf("the score is 0")
		}
		return finish(&d, "score of new items")
	},
}

func (s *Schema) validateStart() error {
	if s.NewItemMilli > MaxMilli {
		return fmt.Errorf("the score of new items is %d/1000, limit %d/1000", s.NewItemMilli, uint64(MaxMilli))
	}
	return nil
}
