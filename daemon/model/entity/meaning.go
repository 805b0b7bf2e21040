package entity

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Meaning is what a signal indicates about the user's preference. For every meaning, the item is excluded
// from the user's feed.
type Meaning uint8

// Meaning values. They are stored in records, so they must not change.
const (
	Interest Meaning = 0 // the user wants more of the same
	Seen     Meaning = 1 // an impression that implies no preference
	Dislike  Meaning = 2 // the user wants less of the same
)

// Name returns m's name in the API, or "" for the default, Interest.
func (m Meaning) Name() string {
	switch m {
	case Seen:
		return "seen"
	case Dislike:
		return "dislike"
	}
	return ""
}

// ParseMeaning returns the Meaning with the given name. It returns false if name is unknown or empty.
func ParseMeaning(name string) (m Meaning, ok bool) {
	for _, m := range []Meaning{Seen, Dislike} {
		if m.Name() == name {
			return m, true
		}
	}
	return Interest, false
}

// Meaning returns the meaning of signal type typ. A type with no declared meaning and no weight means Seen.
func (s *Schema) Meaning(typ int) Meaning {
	t := &s.Types[typ]
	m := s.Meanings[t.Name]
	if m == Interest && t.Milli == 0 {
		return Seen
	}
	return m
}

// meaningsExtra stores Schema.Meanings, by ascending name.
//
//	| meaning u8 | name text | …
var meaningsExtra = extra{
	tag: 3,
	encode: func(s *Schema) (b []byte) {
		for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
			b = appendText(append(b, byte(s.Meanings[name])), name)
		}
		return b
	},
	decode: func(s *Schema, value []byte) error {
		s.Meanings = nil
		d := fields.MakeReader(value)
		for last := ""; d.Len() > 0 && d.Err() == nil; {
			m, name := Meaning(d.U8()), d.Text()
			if name <= last {
				d.Failf("signal type %q follows %q", name, last)
			}
			if s.Meanings == nil {
				s.Meanings = map[string]Meaning{}
			}
			s.Meanings[name], last = m, name
		}
		return finish(&d, "meanings")
	},
}

func (s *Schema) validateMeanings() error {
	for _, name := range slices.Sorted(maps.Keys(s.Meanings)) {
		if _, ok := s.Type(name); !ok || s.Meanings[name].Name() == "" {
			return fmt.Errorf("signal type %q is not declared, or its meaning %d is unknown", name, s.Meanings[name])
		}
	}
	return nil
}
