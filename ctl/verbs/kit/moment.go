package kit

import (
	"strings"
	"time"
)

// Moment is the value of a flag that takes a time.
type Moment struct {
	At        time.Time
	Absolute  bool // it was not given as a duration
	TimeOfDay bool // it had no date
	DateOnly  bool // it had no time of day
	Ambiguous bool // it had no date or no zone
}

// ParseAbsolute parses a date, a time of day or both. A time without a zone is in now's location, and a time of day means
// its most recent occurrence. ParseAbsolute rejects zone abbreviations other than UTC, because they are ambiguous.
func ParseAbsolute(text string, now time.Time) (Moment, bool) {
	text = strings.Replace(strings.ToUpper(text), "UTC", "Z", 1)
	layouts := []string{
		time.DateOnly, "15:04", time.TimeOnly, "2006-01-02 15:04", time.DateTime, "2006-01-02T15:04", "2006-01-02T15:04:05",
	}

	for _, layout := range layouts {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700"} {
			at, err := time.ParseInLocation(layout+zone, text, now.Location())
			if err != nil {
				continue
			}

			timeOfDay := !strings.HasPrefix(layout, time.DateOnly)
			if timeOfDay {
				at = OnDayOf(now, at)
				if at.After(now) {
					at = at.AddDate(0, 0, -1)
				}
			}
			return Moment{
				At: at, Absolute: true, TimeOfDay: timeOfDay, DateOnly: layout == time.DateOnly, Ambiguous: timeOfDay || zone == "",
			}, true
		}
	}
	return Moment{}, false
}

// OnDayOf returns clock's time of day on the date that day has in clock's location.
func OnDayOf(day, clock time.Time) time.Time {
	year, month, date := day.In(clock.Location()).Date()
	return time.Date(year, month, date, clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), clock.Location())
}
