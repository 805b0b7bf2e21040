package member

import (
	"context"

	"github.com/tidaldb/tidal/daemon/state"
)

// Driver runs a member without goroutines, in place of Start: its caller decides when each part works. The parts do the
// same as under Start. The simulator uses it, because its runs must repeat exactly. The replica has a Driver of its own.
type Driver struct{ m *Member }

// Drive opens the replica of an initialized member with Options.Foreground. Of another one the caller has to call Seek
// until it serves.
func (m *Member) Drive() (*Driver, error) {
	d := &Driver{m}
	if err := m.openOutbox(); err != nil {
		return d, err
	}
	removed, err := m.findRemoval()
	if id := m.opts.Dir.Member(); err == nil && !removed && id.ID != 0 {
		err = m.seeker.Resume(context.Background(), id)
	}
	return d, err
}

// Seek does one round of looking for the cluster: it asks every declared member once, and serves if the cluster was
// created or found. It reports whether the member serves. An error is for Options.OnFatal.
func (d *Driver) Seek() (serves bool, err error) {
	if d.m.removal.gone() != nil {
		return false, nil
	}
	return d.m.seeker.Seek(context.Background())
}

// Keep does one round of the maintainer, see lifecycle.Maintainer.Round; before that, a leader in quarantine transfers its
// leadership. Afterwards it gives back the space of deleted data, if this member or another one is short of it.
func (d *Driver) Keep() {
	m := d.m
	if o := m.leadership.Leads(); o != nil && o.Quarantine != nil {
		m.leadership.Check(context.Background())
	}
	m.copies.Round()
	if k := m.maintainer(); k != nil {
		k.Round(context.Background())
	}
	if m.space.Now().ShortBytes() > 0 || m.othersLackRoom() {
		m.reclaim(context.Background(), (*state.Store).Reclaim)
	}
	m.handler.rollback.Save()
}

// Duty does one turn of the changes of the membership. It may ask other members, and may close the replica of a removed
// member.
func (d *Driver) Duty() { d.m.changes.Reconcile() }

// MeasureDisk measures how much room there is.
func (d *Driver) MeasureDisk() {
	d.m.space.Measure()
	d.m.passRoom()
}

// Deliver sends the operations of this member's outbox that the log does not have yet to the leader, if one is
// known. It does not wait for the result.
func (d *Driver) Deliver() { d.m.delivery.send(context.Background()) }

// Index appends a record by which all members index at most so many items, if this member leads and items are pending for the
// search index. It reports whether it did.
func (d *Driver) Index(items uint64) bool {
	applied, _ := d.m.indexer.next(items)
	return applied != nil
}

// Transfer transfers the leadership if this member leads and should not. It reports whether there was a reason.
func (d *Driver) Transfer() (reason bool) {
	d.m.LogTime(0)
	return d.m.leadership.Check(context.Background())
}
