package members

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
)

// clusterIDAdvice recommends setting cluster_id if a demotion would leave none of the topology file's members
// as a voter, and one of them does not have it set. It returns "" otherwise, or if s is nil.
func clusterIDAdvice(s *api.Status, verb, name string) string {
	if s == nil || verb != "demote" {
		return ""
	}
	unset := false
	for _, r := range s.Regions {
		if r.Identity == nil || !r.Identity.Declared {
			continue
		}
		if r.Role == api.RoleVoter && r.Name != name {
			return ""
		}
		unset = unset || r.Identity.Configured == "" && !r.Identity.ManualBootstrap
	}
	if !unset {
		return ""
	}
	return fmt.Sprintf("none of the members in the topology file is known to remain a voter, so with empty disks they could create a second cluster; set cluster_id: %s in that file", s.ClusterID)
}
