package api

// Many fields of a Region are absent or hold a worst case if the member does not respond, or runs an earlier
// version. The predicates in this file account for that, so prefer them to the fields.

// IsDown reports whether the member neither responds to the observer nor is in contact with another member.
// A member that is not Reachable may still be running behind a bad link.
func (r Region) IsDown() bool { return !r.Reachable && !r.Heard }

// IsIsolated reports whether the member responds, but has no contact with a leader.
func (r Region) IsIsolated() bool { return r.Reachable && r.Partitioned }

// IsUnready reports whether the member is known to fail its readiness probe.
func (r Region) IsUnready() bool { return r.Ready != nil && !*r.Ready }

// IsOutOfQuorum reports whether the member is a voter that is known not to count in Quorum.Up.
func (r Region) IsOutOfQuorum() bool { return r.Up != nil && !*r.Up }

// IsLate reports whether writes would be delayed if they depended on the member.
func (r Region) IsLate() bool { return r.Progress != nil && !r.Progress.InTime }

// IsFlapping reports whether the member or its links have failed repeatedly within minutes.
func (r Region) IsFlapping() bool { return r.Progress != nil && r.Progress.Relapses > 0 }

// HasPosition reports whether the member has reported its applied index. Otherwise AppliedEvents and
// LagEvents hold the worst case.
func (r Region) HasPosition() bool { return r.Reachable && r.AppliedIndex != nil }

// HasFullDisk reports whether the member rejects client writes for lack of disk space.
func (r Region) HasFullDisk() bool { return r.Disk != nil && r.Disk.Full }

// NeedsSnapshot reports whether the member lacks entries that the leader's log no longer holds.
func (r Region) NeedsSnapshot() bool { return r.Reseed != nil && r.Reseed.Reason == ReseedCompacted }

// LacksRoomForSnapshot reports whether the member's reseed is blocked because the snapshot does not fit.
func (r Region) LacksRoomForSnapshot() bool { return r.Reseed != nil && r.Reseed.NeedBytes > 0 }

// IsCatchingUp reports whether the member is delayed by a catch-up that is on course to finish.
func (r Region) IsCatchingUp() bool {
	if r.Progress != nil && r.Progress.Condition != ConditionWell {
		return r.CatchUp.Explains(*r.Progress)
	}
	return r.CatchUp.Transfers() && (r.IsLate() || r.Heard)
}
