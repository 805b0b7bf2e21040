package doctor

import (
	"github.com/tidaldb/tidal/daemon/api"
)

// GetsNowhere reports whether a catch-up has stalled or is falling behind. It returns false if the member has
// not received anything yet, because the source may still be preparing the snapshot.
func GetsNowhere(c *api.CatchUp) bool {
	if c == nil || c.Phase == api.CatchUpRequest {
		return false
	}
	return c.Condition == api.CatchUpStalled || c.Condition == api.CatchUpFallingBehind
}
