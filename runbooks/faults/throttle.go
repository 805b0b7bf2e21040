package faults

import (
	"encoding/json"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
	"github.com/tidaldb/tidal/daemon/api"
)

// WriteThrottle atomically writes limits to path, the file named by a member's api.EnvThrottleFile variable.
// They take effect within api.ThrottleRefresh.
func WriteThrottle(path string, limits api.Throttle) error {
	text, err := json.Marshal(limits)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, text, 0o600)
}
