package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/table"
)

// maxPeriods is the number of periods that fit into a note.
const maxPeriods = 32

// Period is the inclusive time range of a file's events, in Unix milliseconds.
type Period struct {
	File string `json:"file,omitempty"` // A hash of the first event; empty if the period covers several files.
	From int64  `json:"from"`
	To   int64  `json:"to"`
}

// periodsJob identifies the note that stores a collection's imported periods. Its name must not change.
func periodsJob(collection string) load.Job {
	return load.Job{Collection: collection, Source: "import-periods"}
}

func parsePeriods(note string) (periods []Period) {
	_ = json.Unmarshal([]byte(note), &periods) // A missing note means no periods.
	return periods
}

// Period returns the time range of the surveyed file, which must have timestamps.
func (s *Survey) Period() Period {
	p := Period{From: s.Oldest.UnixMilli(), To: s.Newest.UnixMilli()}
	if len(s.Aliases) > 1 {
		p.File = s.Aliases[1][len(s.Aliases[1])-8:]
	}
	return p
}

// Overlapping returns the stored periods that overlap p. If continued is set, the file resumes an earlier
// import, whose period is excluded.
func (p Period) Overlapping(ctx context.Context, c *client.Client, collection string, continued bool) ([]Period, error) {
	note, err := load.Note(ctx, c, periodsJob(collection))
	return slices.DeleteFunc(parsePeriods(note), func(other Period) bool {
		return other.To < p.From || other.From > p.To || continued && other.File == p.File
	}), err
}

// Store adds p to collection's stored periods.
func (p Period) Store(ctx context.Context, c *client.Client, collection string) error {
	return load.UpdateNote(ctx, c, periodsJob(collection), func(note string) string {
		text, _ := json.Marshal(p.addTo(parsePeriods(note))) // Strings and integers can always be encoded.
		return string(text)
	})
}

// addTo returns periods with p added, sorted by start time. Beyond maxPeriods, the two closest are merged.
func (p Period) addTo(periods []Period) []Period {
	if i := slices.IndexFunc(periods, func(other Period) bool { return other.File == p.File && p.File != "" }); i >= 0 {
		periods[i].From, periods[i].To = min(periods[i].From, p.From), max(periods[i].To, p.To)
	} else {
		periods = append(periods, p)
	}
	slices.SortStableFunc(periods, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	if len(periods) <= maxPeriods {
		return periods
	}
	gap := func(i int) int64 { return periods[i+1].From - periods[i].To }
	closest := -1
	for i := range len(periods) - 1 {
		// Never merge p itself, so that an interrupted import can resume without a warning.
		if periods[i] != p && periods[i+1] != p && (closest < 0 || gap(i) < gap(closest)) {
			closest = i
		}
	}
	closest = max(closest, 0)
	both := Period{From: periods[closest].From, To: max(periods[closest].To, periods[closest+1].To)}
	return slices.Replace(periods, closest, closest+2, both)
}

// Within counts the events that fall in any of periods, ignoring the first skip events. f must contain
// timestamped signals.
func (f *File) Within(periods []Period, types Types, skip uint64) (t Tally, _ error) {
	e := newEncoder(f.Mapping, types)
	for {
		row, err := f.next()
		if err == nil {
			_, err = e.line(row)
		}
		switch _, refused := errors.AsType[*table.RowError](err); {
		case refused:
		case errors.Is(err, io.EOF):
			return t, nil
		case err != nil:
			return t, err
		case skip > 0:
			skip--
		default:
			at := row.Field(f.Columns[Time]).Time.UnixMilli()
			if slices.ContainsFunc(periods, func(p Period) bool { return p.From <= at && at <= p.To }) {
				t.add(row, f.Columns[Time])
			}
		}
	}
}
