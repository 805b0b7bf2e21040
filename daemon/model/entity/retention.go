package entity

import (
	"encoding/binary"
	"time"

	"github.com/tidaldb/tidal/daemon/fields"
)

// The limits of Schema.Retention.
const (
	MinRetention = MinHalfLife
	MaxRetention = MaxHalfLife
)

// DefaultRetention returns the retention for a new collection, which is at least a year. It is never shorter
// than the retention that halfLife implied before the lasting capability, so restoring or copying an older
// collection loses no history.
func DefaultRetention(halfLife time.Duration) time.Duration {
	const year = 365 * 24 * time.Hour
	return max(year, GenerationHalfLives*min(halfLife, MaxRetention/GenerationHalfLives))
}

// generationMillis returns the length of an interaction generation in milliseconds.
func (s *Schema) generationMillis() int64 {
	if s.Retention != 0 {
		return s.Retention.Milliseconds()
	}
	return GenerationHalfLives * s.HalfLife.Milliseconds()
}

// BeginGeneration restarts generation at log time now, in Unix milliseconds. After a retention change, this
// keeps stored interactions for at least the new retention period.
func (c *Collection) BeginGeneration(generation uint32, now int64) {
	c.Decay.Changed = max(c.Decay.Changed, 1)
	c.Decay.Generation, c.Decay.Began = generation, now
}

// retentionExtra stores Schema.Retention. It requires the lasting capability.
//
//	| milliseconds uvarint |
var retentionExtra = extra{
	tag: 7,
	encode: func(s *Schema) []byte {
		if s.Retention == 0 {
			return nil
		}
		return binary.AppendUvarint(nil, uint64(s.Retention.Milliseconds()))
	},
	decode: func(s *Schema, value []byte) error {
		if len(value) == 0 { // A declaration that omits the retention leaves it unchanged.
			return nil
		}
		d := fields.MakeReader(value)
		ms := d.Uvarint()
		if ms < uint64(MinRetention.Milliseconds()) || ms > uint64(MaxRetention.Milliseconds()) {
			d.Failf("%d ms is not from %s to %s", ms, MinRetention, MaxRetention)
		}
		s.Retention = time.Duration(ms) * time.Millisecond
		return finish(&d, "retention")
	},
}
