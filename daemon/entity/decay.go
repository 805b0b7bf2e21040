package entity

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// Decay joins the time scales of a collection before and after the last change of its half-life. A mass depends on time only through
// its tick, so shifting all later ticks by a constant lets every stored mass keep its score at the change and fade at the new rate,
// and no row is rewritten. The zero Decay belongs to a collection whose half-life has not changed since its first signal.
type Decay struct {
	Changed int64 // Unix ms at which both half-lives give the same scores; 1 if only the retention changed
	Shift   Tick  // added to the ticks of the present half-life

	// Generation is the interaction generation that was restarted at log time Began, in Unix milliseconds.
	Generation uint32
	Began      int64
}

// maxShift keeps RecentSpeed times any tick far from an overflow.
const maxShift = 1 << 56

// Tick returns the tick of a Unix time in milliseconds.
func (c *Collection) Tick(ms int64) Tick { return MakeTick(ms, c.HalfLife) + c.Decay.Shift }

// Generation returns the generation of interactions at a log time in Unix milliseconds.
func (c *Collection) Generation(ms int64) uint32 {
	length, since := c.generationMillis(), max(ms, 0)-c.Decay.Began
	n := since / length
	if since%length < 0 {
		n--
	}
	return uint32(min(max(int64(c.Decay.Generation)+n, 0), math.MaxUint32))
}

// GenerationBegin returns the first log time of a generation of interactions.
func (c *Collection) GenerationBegin(generation uint32) int64 {
	return max(c.Decay.Began+(int64(generation)-int64(c.Decay.Generation))*c.generationMillis(), 0)
}

// TrendsAt returns the moment at which trends are evaluated if the latest signal has the given Unix time in milliseconds. It is never
// before a change of the half-life, because the present time scale does not describe the time before that.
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

// Reweigh is Declare, but also changes the half-life and the weights of a replicated collection that is in use. Stored signals keep the
// score that they have at the time at, and fade with the new half-life from then on. now is the time of the log. Both are positive
// Unix milliseconds.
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

// readDecay reads a Decay that is not zero. Errors are left in d.
func readDecay(d *fields.Reader) Decay {
	x := Decay{Changed: d.Varint(), Shift: Tick(d.Varint()), Generation: readUvarint32(d), Began: d.Varint()}
	if x.Changed == 0 || x.Shift > maxShift || x.Shift < -maxShift {
		d.Failf("a change of the half-life at %d ms, by %d ticks", x.Changed, x.Shift)
	}
	return x
}
