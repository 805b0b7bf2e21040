package backup

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// Paths and names used by the units in deploy/systemd.
const (
	hostDir      = bundle.SystemDir
	agentUnit    = bundle.AgentUnit
	agentKeyFile = hostDir + "/" + bundle.AgentKey
)

// hiddenFromAgent returns the ancestor of dir that the agent's sandbox hides or discards, or "" if there is
// none.
func hiddenFromAgent(dir string) string {
	for _, hidden := range []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp", serviceData} {
		if strings.HasPrefix(dir+"/", hidden+"/") {
			return hidden
		}
	}
	return ""
}
