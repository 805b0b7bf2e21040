package sim

import (
	"slices"
	"time"
)

// planUnevenDisks adds full disks to the faults of the plan, if Options.UnevenDisks is set.
func (c *cluster) planUnevenDisks() {
	for k := range kinds {
		if c.opts.UnevenDisks && kinds[k].name == "full disk" {
			c.plan.kinds = append(c.plan.kinds, slices.Repeat([]kind{kind(k)}, len(c.plan.kinds)/2+1)...)
		}
	}
}

// fillByHalf sometimes gives m a disk on which a snapshot fits only in place of the state, and makes it need one. It returns how much
// longer the disk stays like that.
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
