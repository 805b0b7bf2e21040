package member

import "cmp"

// SnapshotFailure returns why this member could not make its last snapshot, of its state or of a copy of a shard; nil: it could.
func (m *Member) SnapshotFailure() error {
	o := m.sound()
	if o == nil {
		return nil
	}
	return cmp.Or(o.Stager.Failure(), m.copies.SnapshotFailure())
}
