package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// shardsWithoutCopy returns the shards, of count, of which none of the members that stay has a copy: those that the survivor's log
// has from their beginning, and the others. The survivor comes first in stay. Only its log counts, because it will lead.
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

// lostShards says to people what is lost of sharded collections.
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

// ShardNotes says what happens after the recovery to the shards without a copy, and which commands an operator has to run then.
// It is empty if each shard has a copy.
func ShardNotes(p api.RecoverPlan) (lines []string) {
	if len(p.ShardsFromLog) > 0 {
		lines = append(lines, fmt.Sprintf("Shards without a replica that are rebuilt from the log automatically: %s. \"tidalctl shards\" shows when they are ready.", numbers(p.ShardsFromLog)))
	}
	if len(p.ShardsToReset) > 0 {
		lines = append(lines, fmt.Sprintf("Shards without a replica that refuse writes (503 %s) until they are reset: %s. A reset keeps the writes that are still in the logs. "+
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

// assigned names the shards of which the placement gives the survivor a copy.
func assigned(survivor api.RecoverView) string {
	if len(survivor.Copies) == 0 {
		return fmt.Sprintf("none of the %d shards", survivor.Shards)
	}
	return fmt.Sprintf("%d of %d shards (%s)", len(survivor.Copies), survivor.Shards, numbers(survivor.Copies))
}
