package doctor

import (
	"cmp"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// erasureCauses maps each api.ErasureHold cause to a message template.
var erasureCauses = map[string]string{
	api.HeldByFeed:     "the change feed {name} is retaining the log",
	api.HeldByMember:   "{name} is down, quarantined or behind",
	api.HeldByShards:   "a shard replica still needs the log",
	api.HeldBySnapshot: "a snapshot or a backup is retaining the log",
	api.HeldByRead:     "a scrub or a long read is holding files open on {member}",
	api.HeldByDisk:     "the disk on {member} is too full to rewrite files",
	api.HeldByKept:     "{member} still has the directory {name}",
	api.HeldByBacklog:  "the erasure is catching up after a delay",
}

// overdueErasures counts the reasons why deleted users are being retained beyond replication.erase_within.
func overdueErasures(s Input) measured {
	var found tally
	for _, r := range s.Regions {
		for _, h := range r.Upkeep.OverdueErasures {
			member := r.Name
			if h.Cause == api.HeldByMember {
				member = h.Name
			}
			names := strings.NewReplacer("{name}", words.Quote(h.Name), "{member}", r.Name)
			found.add(member, names.Replace(cmp.Or(erasureCauses[h.Cause], h.Cause)))
		}
	}
	found.count = int64(len(found.details)) // All members report the same feed.
	return found.measured()
}
