package verbs

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// missingFrom returns what the value of a document lacks, one reason a line.
func missingFrom(value any) (reasons []string) {
	switch v := value.(type) {
	case savedBackup:
		for _, n := range v.MissingShards {
			reasons = append(reasons, fmt.Sprintf("shard %d was unavailable, so the backup lacks its items", n))
		}
	case api.SearchAnswer:
		for _, s := range v.UnavailableShards {
			reason := fmt.Sprintf("shard %d did not respond, so its items are missing", s.Shard)
			if len(s.Members) > 0 {
				reason += "; it is held by " + strings.Join(s.Members, ", ")
			}
			reasons = append(reasons, reason)
		}
		if v.Indexing != nil {
			reasons = append(reasons, fmt.Sprintf("about %d items are not indexed yet", v.Indexing.Pending))
		}
		if v.Exhausted {
			reasons = append(reasons, "the search stopped early, because too many items were passed over")
		}
		if v.Degraded && len(reasons) == 0 {
			reasons = append(reasons, "the member reports that items may be missing")
		}
	case recommendation:
		return missingFrom(api.SearchAnswer{UnavailableShards: v.UnavailableShards, Degraded: v.Degraded})
	case operationsAnswer:
		for _, silent := range v.Failed {
			reasons = append(reasons, "no response from "+silent.String()+"; its operations are missing")
		}
	case historyAnswer:
		for _, member := range v.Missing {
			reasons = append(reasons, "no response from "+member+": changes that only it has recorded are missing")
		}
	case faultsAnswer:
		for _, e := range v.Errors {
			if !e.Gone {
				reasons = append(reasons, withoutResponse(e))
			}
		}
	case quarantineAnswer:
		for _, m := range v.Members {
			if !m.Reachable {
				reasons = append(reasons, "no response from "+m.Name+"; its quarantine is unknown")
			}
		}
	case api.ClusterHistory:
		if v.Next != "" {
			reasons = append(reasons, "there are older events; --after "+words.Quote(v.Next)+" shows them")
		}
	case api.FleetStatus:
		if v.More > 0 {
			reasons = append(reasons, words.Count(uint64(v.More))+" clusters are not shown; --limit shows more")
		}
		if v.Full {
			reasons = append(reasons, "the hub has the maximum number of clusters and refuses others, which are missing")
		}
	}
	return reasons
}
