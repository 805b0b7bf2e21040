package entity

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Decay keeps a collection's time scale continuous across half-life changes. A mass depends on time only
// through its tick, so shifting all later ticks by a constant lets every stored mass keep its score at the
// moment of the change and then decay at the new rate, without rewriting any rows. It is zero if neither the
// half-life nor the retention has changed since the collection's first signal.
type Decay struct {
	Changed int64 // Unix ms at which both half-lives give the same scores; 1 if only the retention changed
	Shift   Tick  // added to ticks computed with the current half-life

	// Generation is the interaction generation that was restarted at log time Began, in Unix milliseconds.
	Generation uint32
	Began      int64
}

// maxShift ensures that multiplying a tick by RecentSpeed cannot overflow.
const maxShift = 1 << 56

// Tick converts Unix milliseconds to a tick on c's time scale.
func (c *Collection) Tick(ms int64) Tick { return MakeTick(ms, c.HalfLife) + c.Decay.Shift }

// Generation returns the interaction generation at log time ms, in Unix milliseconds.
func (c *Collection) Generation(ms int64) uint32 {
	length, since := c.generationMillis(), max(ms, 0)-c.Decay.Began
	n := since / length

	// Round down rather than towards zero for times before Began.
	if since%length < 0 {
		n--
	}
	return uint32(min(max(int64(c.Decay.Generation)+n, 0), math.MaxUint32))
}

// GenerationBegin returns the log time at which an interaction generation starts.
func (c *Collection) GenerationBegin(generation uint32) int64 {
	return max(c.Decay.Began+(int64(generation)-int64(c.Decay.Generation))*c.generationMillis(), 0)
}

// TrendsAt returns the moment at which to evaluate trends, given the latest signal's time in Unix
// milliseconds. The result never precedes the last half-life change, because the current time scale is not
// valid before it.
func (c *Collection) TrendsAt(latest int64) Moment {
	if c.Decay.Changed != 0 {
		latest = max(latest, c.Decay.Changed)
	}
	return momentOf(c.Tick(latest))
}

// Reweighs reports whether want differs from s in its half-life or in the weight of a signal type.
func (s *Schema) Reweighs(want *Schema) bool {
	return s.HalfLife != want.HalfLife || slices.ContainsFunc(want.Types, func(t SignalType) bool {
		i, ok := s.Type(t.Name)
		return ok && s.Types[i].Milli != t.Milli
	})
}

// Reweigh is like Declare, but can also change the half-life and weights of a replicated collection that is
// in use. Stored signals keep their score as of time at, and decay with the new half-life from then on. now
// is the log time. Both must be positive Unix milliseconds.
func (c *Collection) Reweigh(want Schema, at, now int64) (changed bool, err error) {
	if !c.InUse || !c.Reweighs(&want) {
		return c.Declare(want)
	}
	if c.Sharded { // Shard replicas may apply signals under a later schema.
		return false, &InUseError{"the half-life and the weights of a sharded collection are fixed once it has signals"}
	}
	next := *c
	next.HalfLife, next.Types = want.HalfLife, slices.Clone(c.Types)
	for _, t := range want.Types {
		if i, ok := next.Type(t.Name); ok {
			next.Types[i].Milli = t.Milli
		}
	}
	if next.HalfLife != c.HalfLife {
		next.Decay.Changed, next.Decay.Shift = at, c.Tick(at)-MakeTick(at, next.HalfLife)
		if c.Retention == 0 {
			next.BeginGeneration(c.Generation(now), now)
		}
		if shift := next.Decay.Shift; shift > maxShift || shift < -maxShift {
			return false, &InUseError{fmt.Sprintf("the half-life cannot change at %d ms: that is too far from its earlier changes", at)}
		}
	}
	if _, err := next.Declare(want); err != nil {
		return false, err
	}
	*c = next
	return true, nil
}

// append appends the fields of x.
//
//	| changed svarint | shift svarint | generation uvarint | began svarint |
func (x Decay) append(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendVarint(b, x.Changed), int64(x.Shift))
	return binary.AppendVarint(binary.AppendUvarint(b, uint64(x.Generation)), x.Began)
}

// readDecay decodes a non-zero Decay. Errors are recorded in d.
func readDecay(d *fields.Reader) Decay {
	x := Decay{Changed: d.Varint(), Shift: Tick(d.Varint()), Generation: readUvarint32(d), Began: d.Varint()}
	if x.Changed == 0 || x.Shift > maxShift || x.Shift < -maxShift {
		d.Failf("a change of the half-life at %d ms, by %d ticks", x.Changed, x.Shift)
	}
	return x
}
