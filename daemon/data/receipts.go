package data

import (
	"github.com/tidaldb/tidal/daemon/entity"
)

// HasReceipt reports whether this member's state has the receipt of the idempotency key with this hash. It waits for nothing, and
// reports false if the state cannot be read, because such a member still passes writes to the leader.
func (d *Data) HasReceipt(hash [16]byte) bool {
	r, err := d.opts.Replica()
	if err != nil {
		return false
	}

	view := r.View()
	defer func() { _ = view.Close() }() // A view that only reads has nothing to lose.

	receipt, _, err := entity.FindReceipt(view, hash)
	return err == nil && receipt != nil
}
