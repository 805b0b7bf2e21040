package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// shardsWithoutCopy finds the shards, out of count, that have no replica on any member in stay. fromLog lists
// the ones whose entire history is in the survivor's log, and toReset lists the rest. The survivor is
// stay[0]. Only its log counts, because it will be the leader.
func shardsWithoutCopy(count int, stay []api.RecoverView) (fromLog, toReset []int) {
	for n := 1; n <= count; n++ {
		switch {
		case slices.ContainsFunc(stay, func(v api.RecoverView) bool { return slices.Contains(v.Copies, n) }):
		case slices.Contains(stay[0].InLog, n):
			fromLog = append(fromLog, n)
		default:
			toReset = append(toReset, n)
		}
	}
	return fromLog, toReset
}

// lostShards describes, for the operator, the data that sharded collections will lose.
func lostShards(survivor api.RecoverView, toReset []int) (lines []string) {
	if len(toReset) > 0 {
		lines = append(lines, fmt.Sprintf("The items in %d of %d shards (%s), except for the writes that are still in the logs: no remaining member has a replica. If there is a backup, restoring it instead may lose less.",
			len(toReset), survivor.Shards, numbers(toReset)))
	}
	if survivor.Shards > 0 && survivor.Quarantine != nil {
		lines = append(lines, fmt.Sprintf("If the log of %s is corrupt, the writes to sharded collections that its shard replicas have not stored: usually the last five seconds of writes.", survivor.Name),
			fmt.Sprintf("In that case, also all items in the shards for which %s has no intact replica, because other members' replicas need its log. It was assigned %s.", survivor.Name, assigned(survivor)))
	}
	return lines
}

// ShardNotes describes what happens to shards without a replica after the recovery, and which commands the
// operator must then run. It returns nothing if every shard has a replica.
func ShardNotes(p api.RecoverPlan) (lines []string) {
	if len(p.ShardsFromLog) > 0 {
		lines = append(lines, fmt.Sprintf("Shards without a replica that are rebuilt from the log automatically: %s. \"tidalctl shards\" shows when they are ready.", numbers(p.ShardsFromLog)))
	}
	if len(p.ShardsToReset) > 0 {
		lines = append(lines, fmt.Sprintf("Shards without a replica that refuse writes (503 %s) until they are reset: %s. A reset keeps the writes that are still in the logs. "+
			"If you have a backup, try \"tidald restore-shard NUMBER STORE\" first, which also keeps the earlier writes. "+
			"Once the survivor is the leader, and before you add members, run:", api.CodeShardUnavailable, numbers(p.ShardsToReset)))
	}
	for _, n := range p.ShardsToReset {
		lines = append(lines, fmt.Sprintf("tidalctl shards reset %d", n))
	}
	return lines
}

func numbers(all []int) string {
	texts := make([]string, len(all))
	for i, n := range all {
		texts[i] = fmt.Sprint(n)
	}
	return strings.Join(texts, ", ")
}

// assigned describes the shards that the placement assigns to survivor.
func assigned(survivor api.RecoverView) string {
	if len(survivor.Copies) == 0 {
		return fmt.Sprintf("none of the %d shards", survivor.Shards)
	}
	return fmt.Sprintf("%d of %d shards (%s)", len(survivor.Copies), survivor.Shards, numbers(survivor.Copies))
}
