package entity

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/tidaldb/tidal/daemon/fields"
)

// The limits and defaults of Schema.PanelEntries and Schema.LikeMinUsers.
const (
	MinPanelEntries     = 10_000
	DefaultPanelEntries = 4_000_000
	MaxPanelEntries     = 100_000_000

	DefaultLikeMinUsers = 2
	MaxLikeMinUsers     = 100
)

// PanelLimit returns the maximum number of user interests that personalized feeds are computed from.
func (s *Schema) PanelLimit() int { return cmp.Or(s.PanelEntries, DefaultPanelEntries) }

// UsersForLike returns the minimum number of shared users for collaborative filtering to list an item as
// similar.
func (s *Schema) UsersForLike() int { return cmp.Or(s.LikeMinUsers, DefaultLikeMinUsers) }

// NeedsCatalog reports whether s has settings that require the catalog capability.
func (s *Schema) NeedsCatalog() bool { return s.PanelEntries != 0 || s.LikeMinUsers != 0 }

// countExtra returns the extra for an integer setting in the range [least, most].
//
//	| number uvarint |
func countExtra(tag uint64, least, most uint64, field func(*Schema) *int) extra {
	return extra{
		tag: tag,
		encode: func(s *Schema) []byte {
			if *field(s) == 0 {
				return nil
			}
			return binary.AppendUvarint(nil, uint64(*field(s)))
		},
		decode: func(s *Schema, value []byte) error {
			*field(s) = 0
			if len(value) == 0 {
				return nil
			}
			d := fields.MakeReader(value)
			n := d.Uvarint()
			if n < least || n > most {
				d.Failf("%d is not from %d to %d", n, least, most)
			}
			*field(s) = int(min(n, most))
			return finish(&d, fmt.Sprint("setting ", tag))
		},
	}
}
