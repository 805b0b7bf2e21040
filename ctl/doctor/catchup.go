package doctor

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
)

// Earlier versions do not report how long their catch-up phases take. Allow them chunkTime between snapshot
// chunks, and installTime to install the snapshot.
const (
	chunkTime   = 10 * time.Second
	installTime = time.Minute
)

// CatchUpOf returns the progress of a member that is catching up; nil if none is known.
func CatchUpOf(r api.Region) *api.CatchUp {
	if r.CatchUp != nil || r.Install == nil || r.Install.Total == 0 {
		return r.CatchUp
	}

	// If the member or the observer runs an earlier version, derive the progress from the snapshot transfer
	// and the time since its last chunk. That time was added with CapApplied, and is always 0 in older
	// versions.
	if !slices.Contains(r.Capabilities, ident.CapApplied.Names()[0]) {
		return nil
	}

	c := api.CatchUp{
		Cause: api.CatchUpJoin, Phase: api.CatchUpSnapshot, Condition: api.CatchUpAdvancing,
		Done: uint64(r.Install.Bytes), Total: uint64(r.Install.Total), Rate: float64(r.Install.Rate), ETAMS: r.Install.ETAMS, IdleMS: r.UnchangedMS,
	}
	if r.ReseedRequired {
		c.Cause = api.CatchUpReseed
	}

	patience := chunkTime
	if c.Left() == 0 {
		c.Phase = api.CatchUpInstall
		c.ETAMS = nil
		patience = installTime
	}
	if r.UnchangedMS > patience.Milliseconds() {
		return nil
	}
	return &c
}

// GetsNowhere reports whether a catch-up has stalled or is falling behind. It returns false if the member has
// not received anything yet, because the source may still be preparing the snapshot.
func GetsNowhere(c *api.CatchUp) bool {
	if c == nil || c.Phase == api.CatchUpRequest {
		return false
	}
	return c.Condition == api.CatchUpStalled || c.Condition == api.CatchUpFallingBehind
}
