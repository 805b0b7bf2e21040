package status

import (
	"os"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
)

// Local returns this member's own view.
func (s *Self) Local() api.LocalStatus {
	m, now := s.opts.Member.Status(), s.opts.Now()
	out := api.LocalStatus{
		Name: m.Name, ID: IDText(m.ID), Incarnation: m.Incarnation.String(), BootEpoch: m.BootEpoch,
		PID: os.Getpid(), Version: m.Version, Capabilities: m.Capabilities.Names(),
		StartedAt: m.StartedAt.UTC(), UptimeMS: millisSince(m.StartedAt, now),
		GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr,
		Phase: string(m.Phase), WaitingFor: []string{},
		Ready: m.Ready, Checks: readyChecks(m), Groups: []api.GroupStatus{},
		Faults: s.Faults(), Outbox: OutboxOf(m.Outbox, now), Samples: s.vitals.Samples(1), Identity: &m.Identity,
	}
	out.Warming = m.Warming
	out.UnchangedMS = s.unchanged(m).Milliseconds()
	out.OneWayMS = s.oneWayMS(m.ID)
	catchUp, growth := s.catchUp()
	out.CatchUp = catchUp
	out.EntriesPerSecond = &growth
	if s.opts.Progress != nil {
		judged := s.opts.Progress.Judge()
		if measured := judged.Measured(m.ID); m.Data != nil && !measured.Closed {
			out.Measurements, out.Progress = &measured, new(judged.Own())
		} else if isReplacingData(m.Data) && judged.Own().Condition == api.ConditionStuck {
			out.Progress = new(judged.Own())
		}
	}
	out.Timeouts = s.failures.Ongoing()
	out.JoinsAs = joinsAs(m)
	out.JoinsWithShards = out.JoinsAs != "" && m.AsksShards
	if s.opts.UnnamedKeys != nil {
		out.UnnamedKeyLines = s.opts.UnnamedKeys()
	}
	if s.opts.Upgrade != nil {
		out.Upgrade = s.upgrade.get(s.opts.Upgrade)
	}
	if s.opts.Upkeep != nil {
		out.Upkeep = s.opts.Upkeep()
	}
	if s.opts.Peers != nil {
		peers, at := s.opts.Peers(), time.Now() // The times of contact are not those of Options.Now.
		out.HeardMS, out.Links = heardMS(peers, at), links(peers, m.Roster, at)
	}
	out.Clocks, out.ClockLimitMS = clocks(m.Clocks), m.MaxDrift.Milliseconds()
	out.ClusterID = ClusterText(m.Cluster)
	for _, w := range m.WaitingFor {
		out.WaitingFor = append(out.WaitingFor, w.Name)
	}
	if m.Data != nil {
		out.Groups = append(out.Groups, groupOf(s.withLostFiles(*m.Data, now), roleOf(m), now))
	}
	for _, other := range s.opts.Member.Others() {
		if other.HTTPAddr != "" && !slices.Contains(out.Others, other.HTTPAddr) { // the roster and the topology file may both name it
			out.Others = append(out.Others, other.HTTPAddr)
		}
	}
	if m.Roster.Version != 0 {
		out.Roster = new(RosterOf(m.Roster))
	}
	if led, ok := s.opts.Changes.Membership(); ok {
		out.Pending, out.Settling = pendings(led.Pending), settling(m.Roster, led.Settling)
	}
	if s.opts.Copies != nil {
		p, own := copies.Status(s.opts.Copies)
		p = s.newestPlacement(p)
		out.Placed, out.Shards, out.ShardCopies = p.Version, shardsOf(p, own, m), s.opts.ShardCopies
	}
	if d := m.Disk; d.TotalBytes != 0 {
		out.Disk = &api.Disk{
			TotalBytes: d.TotalBytes, FreeBytes: d.FreeBytes, ReserveBytes: d.ReserveBytes, Full: d.Full, Exhausted: d.Exhausted,
			NeedBytes: d.NeedBytes(), Freeing: m.Freeing,
		}
	}
	return out
}

// withLostFiles returns g, with the quarantine for lost files if the outbox finds that the data directory is gone. An idle
// replica enters that quarantine only at its next disk test, and a safety check must not approve a restart until then.
func (s *Self) withLostFiles(g lifecycle.Status, now time.Time) lifecycle.Status {
	box, err := s.opts.Member.Outbox()
	if err != nil || !box.IsOwnerMissing() {
		return g
	}

	lost := lifecycle.Quarantine{Detail: "the data directory is missing", Since: now}
	if g.Quarantine != nil {
		lost = *g.Quarantine
	}
	lost.IsLost = true
	g.Quarantine = &lost
	return g
}

// roleOf returns the role of a member in its roster; empty: it is not there.
func roleOf(m member.Status) string {
	own, ok := m.Roster.Member(m.ID)
	if !ok {
		return ""
	}
	return own.Role.String()
}

// millisSince never returns less than 0: the wall clock may have been set back.
func millisSince(t, now time.Time) int64 { return max(now.Sub(t).Milliseconds(), 0) }

// joinsAs returns the role that a member asks for; empty: its roster has it, or it was removed.
func joinsAs(m member.Status) string {
	switch {
	case roleOf(m) != "", m.Removed != nil:
		return ""
	case m.AsksNonVoter:
		return api.RoleNonVoter
	}
	return api.RoleLearner
}
