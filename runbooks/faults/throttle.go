package faults

import (
	"encoding/json"
	"os"

	"github.com/tidaldb/tidal/daemon/api"
)

// WriteThrottle atomically writes limits to path, the file named by a member's api.EnvThrottleFile variable.
// They take effect within api.ThrottleRefresh.
func WriteThrottle(path string, limits api.Throttle) error {
	text, err := json.Marshal(limits)
	if err != nil {
		return err
	}

	draft := path + ".new"
	if err := os.WriteFile(draft, text, 0o600); err != nil {
		return err
	}
	return os.Rename(draft, path)
}
