package operator

import (
	"slices"
	"time"

	table "github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// The severity of each grey failure.
const (
	slowSyncTime = table.SlowSyncTime
	lossyShare   = 0.2

	// A crash loop begins with firstCrashes, each after crashInterval.
	firstCrashes  = 5
	crashInterval = table.CrashInterval
)

// sicken returns a grey failure of the given kind: the member stays running and connected, but is degraded. A
// machine has at most one.
func sicken(kind Kind) fault {
	return fault{kind, func(c *cluster, m *machine) {
		if !c.canSicken(m, kind) {
			return
		}

		m.sickness = kind
		m.sickSince = time.Now()
		c.applySickness(m, true)
		c.adjustTraffic()
		c.provoke(m)
	}}
}

// canSicken reports whether a grey failure of the given kind on m is compatible with the faults injected so
// far.
func (c *cluster) canSicken(m *machine, kind Kind) bool {
	if !m.running || m.paused || m.sickness != "" {
		return false
	}
	switch kind {
	case SlowSyncs:
		return c.logIsShort()
	case ReadsHang: // The copies of shards are read under a lock.
		return !c.Shards || c.site.RealTime()
	case ThinLink, LossyLink:
		// With bad links on a majority, the verdict names whichever member leads. The package page states this limit.
		if slices.ContainsFunc(c.machines, (*machine).hasBadLink) {
			return false
		}
		return kind == LossyLink || !c.syncsWait()
	case MissedRotation:
		// A third key would leave no right one.
		otherKey := func(m *machine) bool { return m.wrongKey || m.brokenKey || m.sickness == MissedRotation }
		return !slices.ContainsFunc(c.machines, otherKey)
	}
	return true
}

// logIsShort reports whether no member compacts its log. A compaction waits for the lock of the log, and fake time stands still
// while a goroutine waits for a lock. So an incident can have syncs that wait or a long log, but not both.
func (c *cluster) logIsShort() bool { return c.ledger.loadedBytes == 0 && !c.traffic.heavy }

// syncsWait reports whether a member holds the lock of its log while time passes.
func (c *cluster) syncsWait() bool {
	return slices.ContainsFunc(c.machines, func(m *machine) bool { return m.hangs || m.sickness == SlowSyncs })
}

// applySickness starts or stops m's grey failure.
func (c *cluster) applySickness(m *machine, sick bool) {
	var disk DiskFault
	var link simnet.Link
	if sick {
		disk = map[Kind]DiskFault{SlowSyncs: {SyncTime: slowSyncTime}, ReadsHang: {ReadsHang: true}}[m.sickness]
		// Repeated losses would cut the link for seconds at random moments, and no goal holds for every such sequence.
		lossy := simnet.Link{Loss: lossyShare, LosesOnce: true}
		link = map[Kind]simnet.Link{ThinLink: {BytesPerSecond: table.ThinBytesPerSecond}, LossyLink: lossy}[m.sickness]
	}

	switch m.sickness {
	case SlowSyncs, ReadsHang:
		c.site.SetDisk(m.name, disk)
	case ThinLink, LossyLink:
		c.setLinks(m, link)
	case Starved:
		c.site.SetStarved(m.name, sick)
	case LogBlocked:
		c.site.SetLogBlocked(m.name, sick)
	case MissedRotation:
		c.rotated = true
		m.oldKey = sick
		for _, other := range c.machines {
			if !other.brokenKey {
				c.writeKey(other)
			}
		}
	}
}

// setLinks sets the quality of the paths between a machine and all others.
func (c *cluster) setLinks(m *machine, link simnet.Link) {
	for _, other := range c.machines {
		if other != m {
			c.setLink(m, other, link)
			c.setLink(other, m, link)
		}
	}
}

func (m *machine) hasBadLink() bool { return m.sickness == ThinLink || m.sickness == LossyLink }

// slowed reports whether the work of a member may take longer than it should.
func (m *machine) slowed() bool {
	return m.hangs || m.sickness != "" && m.sickness != LogBlocked && m.sickness != CrashLoop
}

// needsAdvice reports whether a verdict is wrong if it overlooks the state of a member. A blocked log has to do no harm, and a
// missed rotation does none once the member follows.
func (c *cluster) needsAdvice(m *machine) bool {
	switch m.sickness {
	case "":
		return m.hangs || m.failing
	case LogBlocked, MissedRotation:
		return false
	case ReadsHang: // With shards, the read that waits may be that of a compaction which holds up nothing.
		return !c.Shards
	case Starved: // If only its traffic is late, the delays are within what a long link may have.
		return c.site.RealTime()
	}
	return true
}

// provoke triggers the work that exposes m's grey failure.
func (c *cluster) provoke(m *machine) {
	switch m.sickness {
	case ReadsHang:
		// Reads are served from memory until the member has flushed its state, so the sickness begins only then.
		if !within(time.Minute, 250*time.Millisecond, func() bool { return c.site.ReadsWait(m.name) }) {
			c.cure(m)
		}
		m.sickSince = time.Now()
	case LogBlocked:
		// A member logs that it has lost a peer. The loss is no fault of the incident, so the cluster must have a member to spare.
		if other := c.machines[len(c.machines)-1]; other != m && c.status().Verdict.CanLose > 0 && other.running && !other.paused {
			c.restart(other, func() {})
		}
	case CrashLoop:
		for range firstCrashes {
			pass(crashInterval)
			c.crash()
		}
	}
}

// crash kills and starts each member that is in a crash loop. The operator calls it between its steps, so that no check sees
// half of a crash.
func (c *cluster) crash() {
	for _, m := range c.machines {
		if m.sickness == CrashLoop && m.running && !m.paused {
			c.restart(m, func() { pass(table.CrashDownTime) })
		}
	}
}

// cure clears m's grey failure and reports whether it had one.
func (c *cluster) cure(m *machine) bool {
	if m.sickness == "" {
		return false
	}
	c.note("curing %s of %s", m.name, m.sickness)
	c.applySickness(m, false)
	m.sickness = ""
	c.adjustTraffic()
	return true
}

// adjustTraffic keeps clients writing during a grey failure, because an idle member shows no symptoms.
func (c *cluster) adjustTraffic() {
	has := func(kind Kind) bool {
		return slices.ContainsFunc(c.machines, func(m *machine) bool { return m.sickness == kind && !m.gone })
	}
	anySick := slices.ContainsFunc(c.machines, func(m *machine) bool { return m.sickness != "" && !m.gone })

	switch {
	case has(ThinLink): // Through two members, the clients write five times what the link carries.
		c.traffic.start(heavyTraffic)
	case anySick:
		c.traffic.start(lightTraffic)
	default:
		c.traffic.stop()
	}
}
