package copies

import "github.com/tidaldb/tidal/daemon/state"

// Stores returns the stores of the healthy copies. Any of them may be closed at any time.
func (m *Manager) Stores() []*state.Store {
	var stores []*state.Store
	for _, h := range m.all() {
		if h.alive() {
			stores = append(stores, h.store)
		}
	}
	return stores
}
