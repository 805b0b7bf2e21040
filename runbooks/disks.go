package runbooks

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Disks gives a drill access to the data directories of a cluster that was started for it.
type Disks interface {
	// Compacted waits until every member has compacted its log past index.
	Compacted(ctx context.Context, index uint64) error
	// Replace stops a member, empties its data directory and starts it again. It returns as soon as the member's /readyz
	// responds with 200.
	Replace(ctx context.Context, name string) error
}

// earlierItems is how many items replace-disks writes before it begins: enough to reach all shards.
const earlierItems = 128

// ReplaceDisks returns a drill that simulates a scheduler replacing machines one at a time while checking
// only /readyz. It deletes data, so it requires Args.Disks and is not part of `drill run all`.
func ReplaceDisks() Runbook {
	return Runbook{
		Name: "replace-disks", Goal: "Show that no write is lost if each disk is replaced as soon as the previous member is ready",
		Runs: "tidalctl drill run replace-disks --local", Drill: true, Sharded: true, Items: earlierItems, DeletesData: true,
		Plan: replaceDisks,
	}
}

func replaceDisks(s api.Status, a Args) ([]Step, error) {
	if _, _, err := roster(s); err != nil {
		return nil, err
	}
	if a.Disks == nil || s.RelayLogLen == nil {
		return nil, errors.New("this drill needs its own local cluster")
	}
	// A log that still had all items would hide the loss of every copy of a shard.
	half := *s.RelayLogLen + earlierItems/2
	steps := []Step{{
		Name: "the logs drop the first items", Writes: enough, Within: 2 * time.Minute,
		Do: func(ctx context.Context) error { return a.Disks.Compacted(ctx, half) },
	}}
	// These steps wait neither for health nor for writes: that would give the cluster time that a scheduler does not give it.
	for _, m := range leaderLast(s) {
		steps = append(steps, Step{
			Name: "replace the disk of " + m.Name, Kind: KindFault, Within: 2 * time.Minute,
			Do: func(ctx context.Context) error { return a.Disks.Replace(ctx, m.Name) },
		})
	}
	return append(steps, Step{Name: "clients write to the new disks", Writes: 5 * enough, AnyRate: true, Within: 30 * time.Second}), nil
}
