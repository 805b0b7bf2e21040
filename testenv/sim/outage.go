package sim

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// reopenLimit is the time allowed for a member to reopen its replica once faults stop. It covers the maximum
// backoff, with each round taking up to 50% longer than usual.
const reopenLimit = (lifecycle.MaxReopenRounds + 2) * keepEvery * 3 / 2

// diskOutage simulates a shared storage outage by failing several members' disks at once. Either all writes
// fail, or only syncs do, losing their dirty pages.
func (c *cluster) diskOutage(victim *member, span time.Duration) bool {
	if c.divergence() {
		return false
	}
	fails, fault := simfs.OpKind.Changes, simfs.Fault{Err: syscall.EIO}
	switch c.rng.IntN(3) {
	case 0:
		fails, fault.DropPages = func(k simfs.OpKind) bool { return k == simfs.OpSync }, true
	case 1:
		fails, fault.Err = func(k simfs.OpKind) bool { return k == simfs.OpWrite || k == simfs.OpCreate }, syscall.ENOSPC
	}
	side, until := c.anySide(), c.now+span
	for _, m := range c.members {
		if !m.up() || m != victim && !side[m.id] {
			continue
		}
		m.trouble = errors.New("outage of the disk")
		c.mayForget(m)
		m.disk.SetFault(func(op simfs.Op) simfs.Fault {
			if c.now >= until || !fails(op.Kind) {
				return simfs.Fault{}
			}
			return fault
		})
	}
	return true
}

// reopens reports whether m is waiting to reopen its replica after a disk failure.
func (m *member) reopens() bool {
	if !m.up() {
		return false
	}
	s := m.process.Status().Data
	return s != nil && s.Quarantine != nil && s.Quarantine.Reopens
}

// logFailed reports whether m's log is in the failed state. If it failed during compaction, the replica does
// not notice until its next append.
func (m *member) logFailed() bool {
	if !m.serving() {
		return false
	}
	first := m.replica.FirstIndex()
	_, err := m.replica.Entries(first, first, 0) // An empty range does not touch the disk.
	return err != nil
}

// noteHealing is called after each maintainer round. failed and gen describe the replica before the round.
func (m *member) noteHealing(failed bool, gen datadir.Generation) {
	if !failed || !m.serving() || m.bereft != nil || m.gen != gen {
		return
	}
	m.c.sometimes("healed without a restart")
	if m.c.leader() == nil {
		m.c.sometimes("healed without a leader")
	}
}

// awaitReopened calls next once every member has reopened its replica. It reports a violation if that has not
// happened by the time until.
func (c *cluster) awaitReopened(until time.Duration, next func()) {
	i := slices.IndexFunc(c.core(), (*member).reopens)
	switch {
	case i < 0:
		next()
	case c.now >= until:
		c.violated("member %d has not opened its replica again, %s after its disk failed last", c.core()[i].id, reopenLimit)
	default:
		c.after(c.plan.tick, func() { c.awaitReopened(until, next) })
	}
}
