package importer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// maxPeriods is the number of periods that fit into a note.
const maxPeriods = 32

// Period is the inclusive time range of a file's events, in Unix milliseconds.
type Period struct {
	File string `json:"file,omitempty"` // A hash of the first event; empty if the period covers several files.
	From int64  `json:"from"`
	To   int64  `json:"to"`
}

// Periods maps signal types to the periods in which earlier files had such signals.
type Periods map[string][]Period

// untypedPeriods is the note in which releases up to 0.8.0 stored the periods of all signal types.
const untypedPeriods = "import-periods"

// periodsJob identifies the note that stores the imported periods of one signal type. Its name must not change.
func periodsJob(collection, signal string) load.Job {
	sum := sha256.Sum256([]byte(signal))
	return load.Job{Collection: collection, Source: fmt.Sprintf("import-periods-%x", sum[:8])}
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

// Overlapping returns the stored periods of the given signal types that overlap p. Unless isOtherFile is set,
// a period that starts with the same event as p is that of an earlier run, and is excluded.
func (p Period) Overlapping(ctx context.Context, c *client.Client, collection string, signals []string, isOtherFile bool) (Periods, error) {
	untyped, err := load.Note(ctx, c, load.Job{Collection: collection, Source: untypedPeriods})
	if err != nil {
		return nil, err
	}

	overlapping := Periods{}
	for _, signal := range signals {
		note, err := load.Note(ctx, c, periodsJob(collection, signal))
		if err != nil {
			return nil, err
		}

		for _, other := range append(parsePeriods(untyped), parsePeriods(note)...) {
			isOwn := other.File == p.File && !isOtherFile
			if other.From <= p.To && p.From <= other.To && !isOwn {
				overlapping[signal] = append(overlapping[signal], other)
			}
		}
	}
	return overlapping, nil
}

// Store adds p to collection's stored periods for each of the file's signal types.
func (p Period) Store(ctx context.Context, c *client.Client, collection string, types Types) error {
	for signal := range types.Used {
		err := load.UpdateNote(ctx, c, periodsJob(collection, signal), func(note string) string {
			text, _ := json.Marshal(p.addTo(parsePeriods(note))) // Strings and integers can always be encoded.
			return string(text)
		})
		if err != nil {
			return err
		}
	}
	return nil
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
		// Never merge p itself, so that an interrupted import can resume without a refusal.
		if periods[i] != p && periods[i+1] != p && (closest < 0 || gap(i) < gap(closest)) {
			closest = i
		}
	}
	closest = max(closest, 0)
	both := Period{From: periods[closest].From, To: max(periods[closest].To, periods[closest+1].To)}
	return slices.Replace(periods, closest, closest+2, both)
}

// timeOf returns the time of an encoded signal in Unix milliseconds, and whether one of ps covers it.
func (ps Periods) timeOf(line []byte) (at int64, covered bool) {
	var signal struct {
		Signal string          `json:"signal"`
		TS     json.RawMessage `json:"ts"`
	}
	_ = json.Unmarshal(line, &signal) // The encoder writes valid lines.

	var early time.Time // See leastMillis.
	if json.Unmarshal(signal.TS, &at) != nil && json.Unmarshal(signal.TS, &early) == nil {
		at = early.UnixMilli()
	}
	return at, slices.ContainsFunc(ps[signal.Signal], func(p Period) bool { return p.From <= at && at <= p.To })
}

// Overlap describes the events of a file that fall within the periods of earlier files.
type Overlap struct {
	Periods Periods
	Count   uint64
	// Line is the line number of the first of these events, and From and To are their time range.
	Line     uint64
	From, To time.Time
	// Before counts the file's events that precede the first of them.
	Before uint64
	// Rest is the period of the file's other events.
	Rest Period
}

// Overlap compares the events of f with periods, ignoring the first skip events. f must contain timestamped
// signals, and whole must be its period.
func (f *File) Overlap(whole Period, periods Periods, types Types, skip uint64) (*Overlap, error) {
	o := &Overlap{Periods: periods}
	inside := Period{From: whole.To, To: whole.From}
	o.Rest = Period{File: whole.File, From: whole.To, To: whole.From}

	var events uint64
	for line, err := range f.Lines(types, func(Refusal) error { return nil }) {
		if err != nil {
			return nil, err
		}
		events++
		if events <= skip {
			continue
		}

		switch at, covered := periods.timeOf(line.Text); {
		case covered:
			if o.Count == 0 {
				o.Line, o.Before = line.Number, events-1
			}
			o.Count++
			inside.extend(at)
		case at <= whole.To: // The cluster refuses future events.
			o.Rest.extend(at)
		}
	}

	o.From, o.To = time.UnixMilli(inside.From).UTC(), time.UnixMilli(inside.To).UTC()
	return o, nil
}

func (p *Period) extend(at int64) { p.From, p.To = min(p.From, at), max(p.To, at) }

// Without returns lines with an empty line in place of each signal that ps covers. It is a load.Job.Rewrite,
// so the file's digest does not depend on which other files have been imported.
func (ps Periods) Without(lines []byte) []byte {
	out := make([]byte, 0, len(lines))
	for line := range bytes.Lines(lines) {
		if _, covered := ps.timeOf(line); covered {
			line = []byte("\n")
		}
		out = append(out, line...)
	}
	return out
}

// Omitted describes the events that were left out of a source because they overlapped other files. The source's position
// passes over them as it does over imported events, so only this record tells the two apart. The zero value means that
// there are none.
type Omitted struct {
	// Before counts the source's events that precede the first omitted one.
	Before uint64 `json:"before"`
	// From and To are the inclusive time range of the omitted events.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// omittedJob identifies the note that stores a source's Omitted. Its name must not change.
func omittedJob(collection, source string) load.Job {
	sum := sha256.Sum256([]byte(source))
	return load.Job{Collection: collection, Source: fmt.Sprintf("import-omitted-%x", sum[:16])}
}

// StoredOmitted returns the events that earlier imports left out of s.
func StoredOmitted(ctx context.Context, c *client.Client, s api.Source) (Omitted, error) {
	note, err := load.Note(ctx, c, omittedJob(s.Collection, s.Name))

	var o Omitted
	_ = json.Unmarshal([]byte(note), &o) // A missing note means no omitted events.
	if s.Lines <= o.Before {             // The import stopped before it reached them.
		return Omitted{}, err
	}
	return o, err
}

// Any reports whether any events were omitted.
func (o Omitted) Any() bool { return !o.To.IsZero() }

// With returns o extended by the events of overlap, which may be nil.
func (o Omitted) With(overlap *Overlap) Omitted {
	if overlap == nil {
		return o
	}
	if !o.Any() {
		return Omitted{Before: overlap.Before, From: overlap.From, To: overlap.To}
	}

	if overlap.From.Before(o.From) {
		o.From = overlap.From
	}
	if overlap.To.After(o.To) {
		o.To = overlap.To
	}
	return o
}

// Store saves o alongside source.
func (o Omitted) Store(ctx context.Context, c *client.Client, collection, source string) error {
	var note []byte
	if o.Any() {
		note, _ = json.Marshal(o) // This cannot fail, because the timestamps were already validated.
	}
	return load.SetNote(ctx, c, omittedJob(collection, source), string(note))
}
