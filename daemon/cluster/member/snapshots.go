package member

import "cmp"

// SnapshotFailure returns the error from this member's last snapshot of its state or of a shard, or nil if it
// succeeded.
func (m *Member) SnapshotFailure() error {
	o := m.sound()
	if o == nil {
		return nil
	}
	return cmp.Or(o.Stager.Failure(), m.copies.SnapshotFailure())
}
