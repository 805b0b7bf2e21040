package operator

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	table "github.com/tidaldb/tidal/runbooks/faults"
)

// Kind is a type of fault. The kinds that drills can also inject are defined in the drills' fault table.
type Kind = table.Kind

// The kinds.
const (
	Killed       Kind = table.Killed
	Gone         Kind = "gone" // the machine is permanently lost
	Paused       Kind = table.Paused
	Isolated     Kind = table.Isolated
	Deaf         Kind = table.Deaf     // the others cannot dial it
	Mute         Kind = table.Mute     // it cannot dial the others
	LinkCut      Kind = table.LinkCut  // between it and one other member
	Marooned     Kind = "marooned"     // it is isolated together with the operator
	DiskLost     Kind = table.DiskLost // the member restarts immediately on an empty disk
	DiskFull     Kind = "disk-full"    // another program fills the disk
	DiskHalfFull Kind = "disk-half-full"
	DiskHangs    Kind = table.DiskHangs
	Forgotten    Kind = "forgotten" // all voters lose their disks while no member can call them
	Removed      Kind = "removed"   // while it runs
	LongAbsence  Kind = "long-absence"
	WrongKey     Kind = "wrong-key"
	BrokenKey    Kind = "broken-key" // the key file is corrupted while the member runs
	Moved        Kind = "moved"
	Demoted      Kind = "demoted"
	WrongClock   Kind = "wrong-clock"

	DirectoryDeleted Kind = "directory-deleted" // while the member runs
)

// Grey failures, in which the member keeps running but is degraded.
const (
	SlowSyncs      Kind = table.SlowSyncs
	ReadsHang      Kind = "reads-hang"
	LogBlocked     Kind = "log-blocked"  // nothing reads its standard error
	Starved        Kind = table.Starved  // it is paused a third of the time
	ThinLink       Kind = table.ThinLink // to all other members
	LossyLink      Kind = "lossy-link"
	CrashLoop      Kind = table.CrashLoop
	MissedRotation Kind = "missed-rotation" // the others present a new peer key, which it rejects on new requests
)

// reserveBytes is the disk space that a member keeps in reserve.
const reserveBytes = diskBytes / 8

// fault describes how to inject one kind of fault.
type fault struct {
	kind   Kind
	inject func(*cluster, *machine)
}

func faults() []fault {
	return []fault{
		{Killed, (*cluster).kill},
		{Gone, func(c *cluster, m *machine) {
			if c.othersHaveData(m) {
				c.kill(m)
				m.gone = true
			}
		}},
		{Paused, func(c *cluster, m *machine) {
			if m.running {
				c.site.Pause(m.name)
				m.paused = true
			}
		}},
		{Isolated, func(c *cluster, m *machine) { c.isolate(m, true, true) }},
		{Deaf, func(c *cluster, m *machine) { c.isolate(m, true, false) }},
		{Mute, func(c *cluster, m *machine) { c.isolate(m, false, true) }},
		{LinkCut, func(c *cluster, m *machine) {
			other := c.machines[(slices.Index(c.machines, m)+1+int(c.Seed%2))%len(c.machines)]
			c.setCut(m, other, true)
			c.setCut(other, m, c.random.IntN(2) == 0)
		}},
		{Marooned, func(c *cluster, m *machine) {
			c.isolate(m, true, true)
			for _, other := range c.machines {
				other.unseen = other != m
			}
		}},
		{DiskLost, func(c *cluster, m *machine) {
			if c.othersHaveData(m) {
				c.kill(m)
				c.site.Wipe(m.name)
				m.wiped = true

				// The new disk is empty, however full the old one was.
				m.filled = false
				m.spent = false

				if !c.mayBeCalled(m) { // Then only the setting that doctor recommends prevents a second cluster.
					m.clusterID = c.id
				}
				c.mustStart(m)
			}
		}},
		{DiskFull, func(c *cluster, m *machine) {
			// At these depths a member refuses writes, then entries, and then deletions.
			depth := (int(c.Seed) + slices.Index(c.machines, m)) % 3
			c.fill(m, []int64{reserveBytes * 3 / 4, reserveBytes * 3 / 8, reserveBytes / 8}[depth])
			m.spent = depth == 2
		}},
		{DiskHangs, func(c *cluster, m *machine) {
			if m.running && m.sickness == "" && c.logIsShort() && c.status().Verdict.Healthy {
				c.site.SetDisk(m.name, DiskFault{SyncsHang: true})
				m.hangs = true
				m.sickSince = time.Now()
				c.ledger.write(replicated) // Nothing shows that a disk hangs until there is something to store.
			}
		}},
		{Forgotten, (*cluster).forget},
		{Removed, (*cluster).remove},
		{DiskHalfFull, func(c *cluster, m *machine) {
			// The disk is not full, and a snapshot does not fit beside the state.
			if c.ledger.load(20) {
				if c.Seed%2 == 0 { // The log is short afterwards, so truncating it frees no disk space.
					pass(10 * time.Second)
				}
				c.absence(m, func() { c.fill(m, reserveBytes*11/8) })
			}
		}},
		{LongAbsence, func(c *cluster, m *machine) { c.absence(m, func() {}) }},
		{WrongKey, func(c *cluster, m *machine) {
			// If most members had it, it would be the right key.
			if !slices.ContainsFunc(c.machines, func(m *machine) bool { return m.wrongKey || m.oldKey }) {
				c.restart(m, func() { m.wrongKey = true })
			}
		}},
		{BrokenKey, func(c *cluster, m *machine) {
			c.write(m.name+".key", "too short")
			m.brokenKey = true
		}},
		{Moved, func(c *cluster, m *machine) { c.restart(m, func() { c.site.Move(m.name) }) }},
		{Demoted, func(c *cluster, m *machine) { c.tidalctl("members", "demote", m.name, "--yes", "--timeout", "20s") }},
		{WrongClock, func(c *cluster, m *machine) {
			c.restart(m, func() {
				m.skew = []time.Duration{-time.Hour, -5 * time.Second, 5 * time.Second, time.Hour}[c.random.IntN(4)]
			})
		}},
		{DirectoryDeleted, (*cluster).deleteDirectory},
		sicken(SlowSyncs),
		sicken(ReadsHang),
		sicken(LogBlocked),
		sicken(Starved),
		sicken(ThinLink),
		sicken(LossyLink),
		sicken(CrashLoop),
		sicken(MissedRotation),
	}
}

// inject injects a fault of the given kind into m.
func (c *cluster) inject(kind Kind, m *machine) {
	c.note("%s: %s", m.name, kind)
	all := faults()
	all[slices.IndexFunc(all, func(f fault) bool { return f.kind == kind })].inject(c, m)
}

// suffer injects the faults of the incident, with writes in between.
func (c *cluster) suffer() {
	for i, f := range c.Faults {
		m := c.machines[f.Machine]
		if m.gone {
			continue
		}
		// A fault that repeats has a common cause, and happens at the same time.
		if i > 0 && f.Kind != c.Faults[i-1].Kind {
			pass(time.Duration(c.random.Int64N(int64(3 * time.Second))))
			c.ledger.write(replicated)
		}
		c.inject(f.Kind, m)
		// Only the members with the data know of a second cluster, so no verdict is true if they fail too.
		if c.twoClusters || m.hangs {
			return
		}
	}
}

// deleteDirectory deletes the data directory of a running member.
func (c *cluster) deleteDirectory(m *machine) {
	if !c.runs(m) || m.filled || !c.othersHaveData(m) {
		return
	}
	c.site.Delete(m.name)
	m.deleted = true
	m.wiped = true
	m.clusterID = c.id // Its next start may come while no member can call it.
}

// forget lets the voters create a second cluster, if a non-voter has the data of the first.
func (c *cluster) forget(*machine) {
	s := c.status()
	harmed := func(m *machine) bool {
		return m.gone || m.wiped || m.filled || m.hangs || m.skew != 0 || m.sickness != ""
	}
	if c.NonVoters == 0 || s.Quorum.Voters != c.Voters || !s.Verdict.Healthy || slices.ContainsFunc(c.machines, harmed) || !c.connected() {
		return
	}
	voters, others := c.machines[:c.Voters], c.machines[c.Voters:]
	for _, m := range others {
		c.isolate(m, true, true)
	}
	for _, m := range voters {
		c.kill(m)
		c.site.Wipe(m.name)
		m.wiped = true
	}
	for _, m := range voters {
		c.mustStart(m)
	}
	pass(settleTime)
	for _, m := range others {
		c.reconnect(m)
	}
	c.twoClusters, c.ledger.strayFrom = true, len(c.ledger.items)
}

// remove removes m from a working cluster and checks that it turns its clients away.
func (c *cluster) remove(m *machine) {
	troubled := func(m *machine) bool {
		return !m.running || m.paused || m.wiped || m.filled || m.hangs || m.wrongKey || m.sickness != ""
	}
	if slices.ContainsFunc(c.machines, troubled) || !c.connected() || !c.status().Verdict.Healthy {
		return
	}
	if exit, _ := c.tidalctl("members", "remove", m.name, "--confirm="+m.name); exit != exitcode.OK {
		return // It is the only voter.
	}
	m.gone, m.removed = true, true
	c.until("the end of the connections to the removed "+m.name, func() bool { return !c.keepsConnections(m) })
}

// keepsConnections reports whether a client can send a second request on its connection to m.
func (c *cluster) keepsConnections(m *machine) bool {
	transport := c.transport(c.dial)
	defer transport.CloseIdleConnections()
	r := c.exchange(c.t.Context(), transport, http.MethodGet, c.url(m)+"/readyz", nil)
	return r.status != 0 && !r.closes
}

// connected reports whether the network has no fault.
func (c *cluster) connected() bool {
	return !slices.Contains(slices.Collect(maps.Values(c.cuts)), true) && !slices.ContainsFunc(c.machines, func(m *machine) bool { return m.unseen })
}

// othersHaveData reports whether the cluster would survive losing m's disk without needing a backup.
func (c *cluster) othersHaveData(m *machine) bool {
	return slices.ContainsFunc(c.machines, func(other *machine) bool { return other != m && other.hasData() })
}

// hasData reports whether m has a copy of the cluster's data that can be used again.
func (m *machine) hasData() bool { return !m.gone && !m.wiped && !m.unadmitted }

// mayBeCalled reports whether a member with data can connect to m.
func (c *cluster) mayBeCalled(m *machine) bool {
	return slices.ContainsFunc(c.machines, func(o *machine) bool {
		keyAccepted := o.wrongKey == m.wrongKey && !m.oldKey
		return c.runs(o) && !o.removed && !o.wiped && !o.unadmitted && keyAccepted && !c.cuts[[2]*machine{o, m}]
	})
}

func (c *cluster) isolate(m *machine, inward, outward bool) {
	for _, other := range c.machines {
		if inward {
			c.setCut(other, m, true)
		}
		if outward {
			c.setCut(m, other, true)
		}
	}
}

func (c *cluster) fill(m *machine, free int64) {
	c.site.Fill(m.name, free)
	m.filled = true
}

// restart kills m's member, calls meanwhile, and starts the member again. It may refuse to start.
func (c *cluster) restart(m *machine, meanwhile func()) {
	c.kill(m)
	meanwhile()
	if err := c.start(m); err != nil {
		c.note("%s does not start: %v", m.name, err)
	}
}

// absence keeps a member away until the others, if they accept writes, have dropped the log that it needs.
func (c *cluster) absence(m *machine, meanwhile func()) {
	c.restart(m, func() {
		if c.ledger.load(6) {
			pass(10 * time.Second)
		}
		meanwhile()
	})
}
