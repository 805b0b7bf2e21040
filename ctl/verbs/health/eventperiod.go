package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// period is the time range that --since and --until select. A zero time leaves that end open.
type period struct {
	since, until time.Time
	notes        []string // how the values without a date or a time zone were interpreted
}

func (p period) isSet() bool { return !p.since.IsZero() || !p.until.IsZero() }

func (p period) contains(at time.Time) bool { return !at.Before(p.since) && !p.endsBefore(at) }

// endsBefore compares whole seconds, so that a time copied from the output includes its own line.
func (p period) endsBefore(at time.Time) bool {
	return !p.until.IsZero() && at.Truncate(time.Second).After(p.until)
}

// shows reports whether line belongs in p's timeline. An outage that overlaps p is shown in full.
func (p period) shows(line timeline.Line) bool {
	switch {
	case line.Lasts:
		return !p.endsBefore(line.At)
	case line.Outage != nil:
		return !line.Outage.EndedAt().Before(p.since) && !p.endsBefore(line.Outage.StartedAt)
	}
	return p.contains(line.At)
}

// parsePeriod parses the values of --since and --until. Times without a zone are in now's location.
func parsePeriod(since, until string, now time.Time) (period, error) {
	start, err := parseMoment("--since", since, now)
	if err != nil {
		return period{}, err
	}
	end, err := parseMoment("--until", until, now)
	if err != nil {
		return period{}, err
	}

	switch {
	// In "--since 23:00 --until 01:00", the end is the first such time after the start. After a duration, that
	// only applies if the most recent occurrence is too early.
	case end.TimeOfDay && (start.Absolute || end.At.Before(start.At)):
		end.At = kit.OnDayOf(start.At, end.At)
		if end.At.Before(start.At) {
			end.At = end.At.AddDate(0, 0, 1)
		}

	// The same date for both means that whole day, rather than its first second.
	case end.DateOnly && end.At.Equal(start.At):
		end.At = end.At.AddDate(0, 0, 1).Add(-time.Second)
	}

	p := period{since: start.At, until: end.At}
	if p.since.After(now) {
		return p, fmt.Errorf("--since %s is in the future; it is now %s", since, withZone(now))
	}
	if p.endsBefore(p.since) {
		return p, fmt.Errorf("--until %s (%s) is before --since %s (%s)", until, withZone(p.until), since, withZone(p.since))
	}

	if start.Ambiguous {
		p.notes = append(p.notes, "--since "+since+" means "+withZone(start.At))
	}
	if end.Ambiguous {
		p.notes = append(p.notes, "--until "+until+" means "+withZone(end.At))
	}
	return p, nil
}

func parseMoment(flag, text string, now time.Time) (kit.Moment, error) {
	switch text {
	case "":
		return kit.Moment{}, nil
	case "now":
		return kit.Moment{At: now}, nil
	case "today":
		text = now.Format(time.DateOnly)
	case "yesterday":
		text = now.AddDate(0, 0, -1).Format(time.DateOnly)
	}

	if ago, err := api.ParseDuration(strings.TrimSuffix(text, " ago")); err == nil {
		switch {
		case ago < 0:
			return kit.Moment{}, fmt.Errorf("%s %s: expected a positive duration", flag, text)
		case ago == 0:
			return kit.Moment{}, nil
		}
		return kit.Moment{At: now.Add(-ago)}, nil
	}

	if m, ok := kit.ParseAbsolute(text, now); ok {
		return m, nil
	}
	return kit.Moment{}, fmt.Errorf("%s %q: expected a duration (12h, 1d or 2w), a time of day (03:00 or 03:00Z), a date (2026-12-27) "+
		"or a timestamp (2026-12-27T03:00:00Z)", flag, text)
}

// withZone formats at in its own zone and, if that differs, in UTC.
func withZone(at time.Time) string {
	text := at.Format(time.DateTime + " MST")
	if _, offset := at.Zone(); offset != 0 {
		text += ", or " + eventTime(at, time.Time{})
	}
	return text
}
