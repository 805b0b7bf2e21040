package sim

import (
	"slices"
	"time"
)

// planUnevenDisks makes full-disk faults frequent in the plan, if Options.UnevenDisks is set.
func (c *cluster) planUnevenDisks() {
	for k := range kinds {
		if c.opts.UnevenDisks && kinds[k].name == "full disk" {
			c.plan.kinds = append(c.plan.kinds, slices.Repeat([]kind{kind(k)}, len(c.plan.kinds)/2+1)...)
		}
	}
}

// fillByHalf randomly shrinks m's disk so that a snapshot only fits if the state is deleted first, and
// usually triggers a reseed as well. It returns how much longer the fault should last.
func (c *cluster) fillByHalf(m *member) time.Duration {
	if !m.serving() || c.chance(0.3) {
		return 0
	}
	used := m.disk.Used()
	m.disk.SetQuota(used + used/14 + c.rng.Int64N(2<<10)) // A transfer leaves a sixteenth of the disk free.
	if c.chance(0.7) {
		_ = m.process.Reseed(0) // A member without peers refuses.
	}
	return 3 * time.Second
}
