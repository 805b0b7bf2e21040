package doctor

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
)

// A member of an earlier version does not say how long its steps take. It may receive nothing for chunkTime, and then install its
// snapshot for installTime.
const (
	chunkTime   = 10 * time.Second
	installTime = time.Minute
)

// CatchUpOf returns the progress of a member that joins or is reseeded; nil if none is known.
func CatchUpOf(r api.Region) *api.CatchUp {
	if r.CatchUp != nil || r.Install == nil || r.Install.Total == 0 {
		return r.CatchUp
	}

	// Of a member or an observer of an earlier version, the row has the snapshot and the time of its last part. That time came with
	// CapApplied; before, it is always 0.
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

// GetsNowhere reports whether a catch-up will not end as things are. A member that has received nothing yet cannot tell that, because
// its source may still be preparing the snapshot.
func GetsNowhere(c *api.CatchUp) bool {
	if c == nil || c.Phase == api.CatchUpRequest {
		return false
	}
	return c.Condition == api.CatchUpStalled || c.Condition == api.CatchUpFallingBehind
}
