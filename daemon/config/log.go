package config

import (
	"cmp"
	"log/slog"
	"time"
)

// Log holds a member's logging settings. They are not in the topology file, because operators change them per
// member.
type Log struct {
	JSON  bool // one JSON object per line; otherwise key=value
	Level slog.Level
	Slow  time.Duration // slow request threshold; 0 uses package httpd's default
}

func logOptions(flags Flags, getenv func(string) string, ps *problems) (l Log) {
	format := given("--log-format", flags.LogFormat, "TIDAL_LOG_FORMAT", getenv)
	l.JSON = format.value == "json"
	if !l.JSON && cmp.Or(format.value, "text") != "text" {
		ps.addOption(format.key, "is %q; expected text or json", format.value)
	}
	level := given("--log-level", flags.LogLevel, "TIDAL_LOG_LEVEL", getenv)
	if l.Level.UnmarshalText([]byte(cmp.Or(level.value, "info"))) != nil {
		ps.addOption(level.key, "is %q; expected debug, info, warn or error", level.value)
	}
	slow := given("--log-slow", flags.LogSlow, "TIDAL_LOG_SLOW", getenv)
	var err error
	l.Slow, err = time.ParseDuration(slow.value)
	if slow.value != "" && (err != nil || l.Slow <= 0) {
		ps.addOption(slow.key, "is %q; expected a positive duration, like 250ms", slow.value)
	}
	return l
}
