package feeds

import (
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// droppedSettings returns the flags for the settings that a feed has now, but would lose if they were replaced by next. It
// returns "" if there are none.
func droppedSettings(now, next api.FeedSettings) string {
	var flags []string
	add := func(flag, had, gets string) {
		if had != "" && gets == "" {
			flags = append(flags, flag+" "+had)
		}
	}

	add("--collection", strings.Join(now.Collections, ","), strings.Join(next.Collections, ","))
	add("--kind", strings.Join(now.Kinds, ","), strings.Join(next.Kinds, ","))
	add("--item", now.Item, next.Item)
	add("--prefix", now.Prefix, next.Prefix)
	add("--user", now.User, next.User)
	add("--part", now.Part, next.Part)
	if now.Mode != api.ModeThroughput {
		add("--mode", now.Mode, next.Mode)
	}
	if now.HoldOnSchema && !next.HoldOnSchema {
		flags = append(flags, "--hold-on-schema")
	}
	return strings.Join(flags, " ")
}
