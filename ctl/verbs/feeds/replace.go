package feeds

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// updatedSettings returns the settings that "feeds create" sends for a feed whose settings are now. given holds the
// values of the flags, and isSet reports whether a flag was on the command line. Unless replace is set, the other
// settings are kept.
func updatedSettings(now, given api.FeedSettings, isSet func(flag string) bool, replace bool) (api.FeedSettings, error) {
	given.Paused = now.Paused // Only "feeds resume" ends a pause.
	if replace {
		return given, nil
	}

	next := now
	next.Consumers = given.Consumers // The leader keeps them if this is nil.
	if isSet("collection") {
		next.Collections = given.Collections
	}
	if isSet("kind") {
		next.Kinds = given.Kinds
	}
	if isSet("item") {
		next.Item = given.Item
	}
	if isSet("prefix") {
		next.Prefix = given.Prefix
	}
	if isSet("user") {
		next.User = given.User
	}
	if isSet("part") {
		next.Part = given.Part
	}

	// An empty value may come from an unset shell variable, and would send the consumer more than was meant.
	if dropped := droppedSettings(now, next); dropped != "" {
		return now, kit.BadArgument("an empty value would remove " + dropped + "; to remove a filter, pass --replace with the settings to keep")
	}

	if isSet("mode") {
		next.Mode = given.Mode
	}
	if isSet("hold-on-schema") {
		next.HoldOnSchema = given.HoldOnSchema
	}
	return next, nil
}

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
