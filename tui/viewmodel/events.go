package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// maxEvents is how many lines a State keeps: more than a tall screen shows. `tidalctl events` has all.
	maxEvents = 100

	// maxReports is how many events of members a State keeps. Several members report most things.
	maxReports = 400
)

// Event is a line of the timeline, as the console shows it.
type Event struct {
	timeline.Line
	Severity Severity
}

// latestEvents returns the end of log's timeline, newest first. st may be nil.
func latestEvents(log timeline.Log, st *api.Status) (events []Event) {
	for _, line := range slices.Backward(log.Lines(st)) {
		if len(events) == maxEvents {
			break
		}
		events = append(events, Event{Line: line, Severity: severityOfLevel(line.Level)})
	}
	return events
}

func severityOfLevel(level journal.Level) Severity {
	switch level {
	case journal.LevelWarn:
		return Warn
	case journal.LevelError:
		return Crit
	}
	return Info
}
