package operator

import (
	"errors"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
)

// act performs the manual repair for advice of kind "outside". It only touches the machines and faults that
// the advice mentions, and reports whether there was anything to do.
func (c *cluster) act(next verdict.Advice) (acted bool) {
	repair, known := map[string]func(*machine) bool{
		"down":                  c.startAgain,
		"first_start":           c.revive,
		"majority_down":         c.revive,
		"down_before_recovery":  c.revive,
		"stuck_before_recovery": c.unstick,
		"shard_down":            c.revive,
		"no_response":           c.revive,
		"cut_off":               c.reconnect,
		"client_access":         c.openClientPort,
		"learner_links":         c.reconnect,
		"no_room":               c.makeRoom,
		"disk_failed":           c.repairFailedDisk,
		"disk_hangs":            c.repairDisk,
		"wrong_key":             c.correctKey,
		"reload_failed":         c.correctKey,
		"wrong_clock":           c.correctClock,
		"other_cluster":         c.startEmpty,
		"given_up":              c.rejoin,
		"new_disk":              c.startEmpty,
		"slow_member":           c.speedUp,
		"slow_link":             c.speedUp,
		"connections_fail":      c.allowConnections,
		"overdue":               c.repairAnything,
	}[next.Code]
	switch next.Code {
	case "restarts_often":
		return c.endCrashLoops(next)
	case "client_access":
		acted = c.delistGoneMachines()
	case "keeps_failing":
		return c.endRelapses(next)
	case "writes_slow": // No member is slower than the others, so the person looks at all.
		for _, m := range c.machines {
			acted = c.speedUp(m) || acted
		}
		return acted
	}
	if next.Code == "data_elsewhere" || next.Code == "data_down" { // The advice cannot tell which members have the data.
		for _, m := range c.machines {
			acted = c.revive(m) || acted
		}
		return acted
	}
	if next.Code == "cut_off" && next.Command == "tidalctl doctor" { // It compares the peer keys.
		repair = func(m *machine) bool { return c.reconnect(m) || c.correctKey(m) }
	}
	if !known {
		c.fail("no fault of the incident calls for the advice %s: %s", next.Code, next.Text)
	}
	if next.Code == "other_cluster" && c.twoClusters { // The advice begins with a backup of what the second cluster has.
		c.ledger.items = c.ledger.items[:c.ledger.strayFrom]
	}
	for _, name := range next.Members {
		acted = repair(c.named(name)) || acted
	}
	return acted
}

// startAgain starts a stopped member. If the member refuses to start, it follows the instructions in the
// error.
func (c *cluster) startAgain(m *machine) bool {
	if m.running || m.gone {
		return false
	}
	err := c.start(m)
	if errors.Is(err, errMoved) {
		c.note("adopting the directory of %s", m.name)
		err = c.site.Adopt(m.name)
		if err == nil {
			err = c.start(m)
		}
	}
	if err != nil {
		c.fail("%s does not start: %v", m.name, err)
	}
	return true
}

// revive repairs whatever keeps a member from responding.
func (c *cluster) revive(m *machine) bool {
	if m.gone {
		return false
	}
	if m.paused || m.hangs {
		c.kill(m)
	}
	reconnected := c.reconnect(m)
	cured := c.cure(m)
	return c.startAgain(m) || reconnected || cured
}

// speedUp repairs whatever slows a member that runs.
func (c *cluster) speedUp(m *machine) bool {
	return m.slowed() && (c.repairDisk(m) || c.cure(m))
}

// unstick repairs whatever keeps a running member from completing its writes.
func (c *cluster) unstick(m *machine) bool { return c.repairDisk(m) || c.speedUp(m) }

// repairAnything handles advice that identifies a member but not a cause. Such advice includes a restart.
func (c *cluster) repairAnything(m *machine) bool {
	if m.deleted {
		c.restart(m, func() {})
		return true
	}
	return c.speedUp(m) || c.revive(m) || c.makeRoom(m) || c.correctKey(m)
}

// endCrashLoops removes the cause of the restarts of members, and waits until the verdict has noticed that they have stopped.
// The operator's own restarts count too, because no member can tell them from crashes.
func (c *cluster) endCrashLoops(next verdict.Advice) bool {
	const (
		memory        = 15 * time.Minute
		leastRestarts = 3
	)
	for _, name := range next.Members {
		m := c.named(name)
		restarts := slices.DeleteFunc(slices.Clone(m.starts[1:]), func(at time.Time) bool { return time.Since(at) > memory })
		if len(restarts) < leastRestarts {
			return false
		}
		if m.sickness == CrashLoop {
			c.cure(m)
		}
	}

	if !within(memory, 15*time.Second, func() bool { return !c.stillAdvises(next) }) {
		c.fail("%v have not restarted for %s, and the advice is the same: %s", next.Members, memory, next.Text)
	}
	return true
}

// endRelapses repairs the members that keep failing, and waits until the verdict trusts them again.
func (c *cluster) endRelapses(next verdict.Advice) (acted bool) {
	for _, name := range next.Members {
		m := c.named(name)
		restarted := len(m.starts) > 1 // The operator's own restarts count too.
		acted = c.speedUp(m) || restarted || acted
	}

	if acted {
		c.awaitTrust(next)
	}
	return acted
}

// awaitTrust waits until the verdict has noticed that the members which next names no longer fail.
func (c *cluster) awaitTrust(next verdict.Advice) {
	if !within(2*time.Minute, 15*time.Second, func() bool { return !c.stillAdvises(next) }) {
		c.fail("%v have been repaired, and the advice is the same: %s", next.Members, next.Text)
	}
}

// allowConnections repairs whatever keeps new connections from a member, or from others.
func (c *cluster) allowConnections(m *machine) bool { return c.correctKey(m) || c.reconnect(m) }

// reconnect repairs the network of a machine.
func (c *cluster) reconnect(m *machine) (repaired bool) {
	for _, other := range c.machines {
		repaired = repaired || c.cuts[[2]*machine{m, other}] || c.cuts[[2]*machine{other, m}]
		c.setCut(m, other, false)
		c.setCut(other, m, false)
	}
	repaired = m.hasBadLink() && c.cure(m) || repaired || m.unseen
	c.openClientPort(m)
	return repaired
}

// delistGoneMachines drops the machines that are gone from the operator's endpoints, and reports whether there were any.
func (c *cluster) delistGoneMachines() (acted bool) {
	for _, m := range c.machines {
		if m.gone && !m.delisted {
			m.delisted = true
			acted = true
		}
	}
	return acted
}

// openClientPort lets clients connect to m again, and reports whether they could not before.
func (c *cluster) openClientPort(m *machine) bool {
	if m.openPort != nil {
		m.openPort()
		m.openPort = nil
	}

	wasUnseen := m.unseen
	m.unseen = false
	return wasUnseen
}

// makeRoom removes the files of other programs. If the incident has rewritten all data, a member may have filled its disk with
// earlier versions of it, and gets a larger one.
func (c *cluster) makeRoom(m *machine) bool {
	if !m.filled && c.ledger.mayFillDisks() {
		c.site.Fill(m.name, diskBytes/2)
		return true
	}
	if !m.filled {
		return false
	}
	c.site.Fill(m.name, 0)
	m.filled, m.spent = false, false
	return true
}

func (c *cluster) repairDisk(m *machine) bool {
	if m.sickness == SlowSyncs || m.sickness == ReadsHang {
		return c.cure(m)
	}
	if !m.hangs && !m.failing {
		return false
	}
	c.site.SetDisk(m.name, DiskFault{})
	m.hangs = false
	m.failing = false
	return true
}

// repairFailedDisk removes the cause of a disk error, which may also be a lack of space.
func (c *cluster) repairFailedDisk(m *machine) bool {
	return m.failing && c.repairDisk(m) || c.makeRoom(m)
}

func (c *cluster) correctKey(m *machine) bool {
	if m.oldKey {
		return c.cure(m)
	}
	if !m.wrongKey && !m.brokenKey {
		return false
	}
	m.wrongKey = false
	c.writeKey(m)
	return true
}

// correctClock sets the clock of a machine to the right time. It takes a restart here, because a site cannot change a running clock.
func (c *cluster) correctClock(m *machine) bool {
	if m.skew == 0 {
		// If most clocks are wrong, the verdict cannot know which. The person sees that this one is right, and looks at the others.
		corrected := false
		for _, other := range c.machines {
			corrected = other.skew != 0 && c.correctClock(other) || corrected
		}
		return corrected
	}
	m.skew = 0
	if m.running {
		c.restart(m, func() {})
	}
	return true
}

// startEmpty starts a member with an empty directory in the original cluster. It refuses to destroy data of that cluster.
func (c *cluster) startEmpty(m *machine) bool {
	if !m.wiped {
		return false
	}
	c.restart(m, func() {
		c.site.Wipe(m.name)
		m.clusterID, m.filled = c.id, false
	})
	return true
}

// rejoin adds back a member that a recovery removed.
func (c *cluster) rejoin(m *machine) bool {
	m.rejoin = true
	return !m.gone && c.startEmpty(m)
}
