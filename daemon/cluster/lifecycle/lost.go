package lifecycle

import "github.com/tidaldb/tidal/daemon/datadir"

// checkLost takes a quarantined replica out of Raft if its files have been deleted. The error that caused the quarantine
// may have come before the deletion was complete, or may concern only the state. Either way, the member could not open
// its log after a restart, so it must not acknowledge entries, and a reseed cannot help.
func (m *Maintainer) checkLost() {
	m.mu.RLock()
	o := m.mu.now
	var now Opening // a copy, because the replica's goroutines can change the quarantine
	if o != nil {
		now = *o
	}
	m.mu.RUnlock()

	if now.Quarantine == nil {
		return
	}

	// A failed disk may come back with its files, for example once it is mounted again.
	awaitsDisk := now.Quarantine.Reopens
	isHandled := now.Quarantine.IsLost && !now.TakesPart()
	if awaitsDisk || isHandled {
		return
	}

	_, _, err := m.files.Current()
	if !is[*datadir.LostGroupError](err) {
		return
	}

	if now.TakesPart() {
		now.Replica.Expel(err)
		m.onFail(o, err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	lost := *o.Quarantine
	lost.IsLost = true
	o.Quarantine = &lost
}
