package importer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// maxTypes is the number of signal types that a collection can have.
	maxTypes = 64
	// maxSpellings limits the distinct values in a signal column, counting case variants separately.
	maxSpellings = 16 * maxTypes
	// sampledItems is the maximum length of Survey.Items.
	sampledItems = 25
	// ageSteps is the number of histogram buckets per doubling of age, which gives a precision of 9%.
	ageSteps = 8
	// clockSlack is how far the local clock may lag behind the cluster's, which rejects future timestamps.
	clockSlack = time.Minute
)

// Tally counts occurrences and keeps the first as an example.
type Tally struct {
	Count uint64
	// Line and Value are the line number and cell of the first one.
	Line  int
	Value string
}

func (t *Tally) add(row table.Row, column string) {
	t.Count++
	if t.Count == 1 {
		t.Line, t.Value = row.Line, api.Shortened(row.Field(column).Text)
	}
}

// Survey summarizes an entire signals file in constant memory.
type Survey struct {
	Events uint64
	// Refused counts the rows that cannot be imported, and FirstRefused is the first of them.
	Refused      uint64
	FirstRefused *table.RowError
	// Signals lists the distinct values in the signal column, in order of first appearance.
	Signals []string
	// MinRating and MaxRating are the range of the rating column, without outliers.
	MinRating, MaxRating float64
	// Oldest and Newest are the earliest and latest timestamps, excluding future ones. They are zero if there
	// are none.
	Oldest, Newest time.Time
	// Items holds the items of a uniform sample of events.
	Items []string
	// Future counts the events with future timestamps, which the cluster will reject.
	Future Tally
	// Anonymous counts the events with an empty user, if the file has that column.
	Anonymous Tally
	// Aliases lists the names that importing this file stores. Probes lists the names to look up to detect an
	// earlier import of it.
	Aliases, Probes []string

	// Warnings reports skipped events, and an inherited dislike threshold that differs from the one this file
	// would get on its own.
	Warnings []string

	bySignal     map[string]uint64      // the number of events for each of Signals
	unrated      uint64                 // events that become views because of Choices.Unrated
	unclearUsers Tally                  // events whose user may be a placeholder
	emptyRatings uint64                 // rows that are refused for having no rating
	sentinels    [len(sentinels)]uint64 // the number of events with each sentinel as their rating

	// limits lists the possible dislike thresholds. The choice depends on the whole file, so the ratings are
	// counted against each.
	limits                []float64
	limitIgnoresSentinels bool // the sentinels would have led to another threshold

	ratings ratingBands
	limit   float64 // the dislike threshold, inclusive
	scale   *scale  // nil if any rating is accepted
	now     time.Time
	timed   uint64
	ages    [40 * ageSteps]uint64 // log-scale histogram of ages in seconds
}

// Survey reads and summarizes an entire signals file. Ages are measured relative to now.
func (f *File) Survey(now time.Time) (*Survey, error) {
	s := &Survey{now: now, MinRating: math.Inf(1), MaxRating: math.Inf(-1)}
	s.bySignal, s.limits = map[string]uint64{}, f.possibleLimits()
	random := rand.New(rand.NewPCG(1, 1)) // A fixed seed makes the preview reproducible.
	spellings, types := map[string]bool{}, map[string]bool{}
	latest := now.Add(clockSlack)
	for {
		row, err := f.next()
		var e event
		if err == nil {
			e, err = f.event(row)
			if err != nil && f.lacksRating(row) {
				s.emptyRatings++
			}
		}
		if errors.Is(err, io.EOF) {
			if f.itemless > 0 {
				s.Warnings = append(s.Warnings, fmt.Sprintf("the import leaves out %s without an item in %q", words.Plural(f.itemless, "event"), f.Columns[Item]))
			}
			if err := cmp.Or(f.finish(), s.settleRatings(f.Mapping)); err != nil {
				return s, err
			}
			s.checkUnrated(f.Mapping)
			f.checkUnclearUsers(s.unclearUsers)
			return s, nil
		} else if err != nil {
			bad, ok := errors.AsType[*table.RowError](err)
			if !ok {
				return nil, err
			}
			if bad.LeftOut {
				f.itemless++
				continue
			}
			s.Refused++
			if s.FirstRefused == nil {
				s.FirstRefused = bad
			}
			continue
		}
		s.Events++

		// Reservoir sampling keeps the sample uniform without knowing the number of events in advance.
		if s.Events <= sampledItems {
			s.Items = append(s.Items, string(e.item))
		} else if i := random.Uint64N(s.Events); i < sampledItems {
			s.Items[i] = string(e.item)
		}
		if e.signal != nil && !spellings[string(e.signal)] {
			name := string(e.signal)
			spellings[name], types[strings.ToLower(name)], s.Signals = true, true, append(s.Signals, name)
			if len(types) > maxTypes || len(spellings) > maxSpellings {
				return nil, columnError("the column %q has more than %d different values, such as %s, and a collection has at most %[2]d signal types; choose another column with --signal-column, or one type for all rows with --signal",
					f.Columns[Signal], maxTypes, quoted(slices.Clip(s.Signals[:3])))
			}
		}
		switch {
		case e.signal != nil:
			s.bySignal[string(e.signal)]++
		case e.unrated:
			s.unrated++
		case f.has(Rating):
			s.addRating(row, f.Columns[Rating], e.rating)
		}
		if e.user == nil && f.has(User) {
			s.Anonymous.add(row, f.Columns[Item])
		}
		if mayMeanNoUser(e.user) {
			s.unclearUsers.add(row, f.Columns[User])
		}
		if e.at.After(latest) {
			s.Future.add(row, f.Columns[Time])
		} else if n := s.Events + s.Refused; isProbe(n) {
			s.addAliases(n, f.lastCells(), e, f.has(Time))
			s.probeMisreadings(n, f.reader.Misreadings(f.lastCells()))
		}
		if f.has(Time) && !e.at.After(now) {
			s.addTime(e.at)
		}
	}
}

func (s *Survey) addRating(row table.Row, column string, rating float64) {
	b := &s.ratings[bandOf(rating)]
	if b.add(row, column); b.Count == 1 {
		b.min, b.max, b.upTo = rating, rating, make([]uint64, len(s.limits))
	}
	b.min, b.max = min(b.min, rating), max(b.max, rating)

	for i, limit := range s.limits {
		if rating <= limit {
			b.upTo[i]++
		}
	}
	if i := slices.Index(sentinels[:], rating); i >= 0 {
		s.sentinels[i]++
	}
}

// dislikes returns the number of accepted ratings up to the threshold.
func (s *Survey) dislikes() (n uint64) {
	limit := slices.Index(s.limits, s.limit) // -1 only for NaN, which no rating is below.
	for i, b := range s.ratings {
		isAccepted := s.scale == nil || s.scale.has(i)
		if isAccepted && b.Count > 0 && limit >= 0 {
			n += b.upTo[limit]
		}
	}
	return n
}

// settleRatings determines the rating scale and the dislike threshold. A short file may not span its whole
// scale, so the values from earlier files take precedence. It returns a *ColumnError if the ratings exceed
// that scale.
func (s *Survey) settleRatings(m *Mapping) error {
	if !m.has(Rating) {
		return nil
	}
	limit, kept := earlierScale(m.choices.Earlier)
	switch {
	case m.choices.DislikeUpTo != nil:
		limit = m.choices.DislikeUpTo
	case limit == nil:
		s.scale = new(scaleOf(&s.ratings))
	case kept != nil && !s.ratings.few(s.ratings.count(0, kept.low)+s.ratings.count(kept.high+1, bands)):
		s.refuseOutliers(m)
		return columnError("the ratings range from %v to %v, a different scale from earlier files, where a dislike is a rating up to %v; pass --dislike-up-to with the threshold for this file",
			s.MinRating, s.MaxRating, *limit)
	default:
		s.scale = kept
	}
	s.refuseOutliers(m)

	rated := s.withoutSentinels()
	s.limit = dislikeLimit(rated.lowest, rated.highest)
	if limit == nil {
		former := dislikeLimit(s.MinRating, s.MaxRating)
		if m.choices.AsBefore {
			s.limit = former
		}
		s.limitIgnoresSentinels = s.limit != former
		return nil
	}

	if m.choices.DislikeUpTo == nil && s.scale != nil && s.limit != *limit && s.Events > s.unrated {
		s.Warnings = append(s.Warnings, fmt.Sprintf("a dislike is a rating up to %v, as in earlier files; for this file alone the threshold would be %v (--dislike-up-to)", *limit, s.limit))
	}
	s.limit = *limit
	return nil
}

// refuseOutliers counts ratings outside the scale as rejected, and sets MinRating and MaxRating from the
// rest.
func (s *Survey) refuseOutliers(m *Mapping) {
	for i, b := range s.ratings {
		switch {
		case b.Count == 0:
		case s.scale == nil || s.scale.has(i):
			s.MinRating, s.MaxRating = min(s.MinRating, b.min), max(s.MaxRating, b.max)
		default:
			s.Events, s.Refused = s.Events-b.Count, s.Refused+b.Count
			if s.FirstRefused == nil || b.Line < s.FirstRefused.Line {
				s.FirstRefused = &table.RowError{Line: b.Line, Reason: m.outlier(b.Value, *s.scale)}
			}
		}
	}
}

func (s *Survey) addTime(at time.Time) {
	if s.timed == 0 || at.Before(s.Oldest) {
		s.Oldest = at
	}
	if s.timed == 0 || at.After(s.Newest) {
		s.Newest = at
	}
	s.timed++
	age := float64(s.now.Unix() - at.Unix())
	s.ages[min(int(ageSteps*math.Log2(1+age)), len(s.ages)-1)]++
}

// medianAge returns the events' approximate median age, rounded down, or 0 if they have no timestamps.
func (s *Survey) medianAge() time.Duration {
	var younger uint64
	for i, n := range s.ages {
		younger += n
		if 2*younger > s.timed {
			seconds := min(math.Exp2(float64(i)/ageSteps)-1, 200*year.Seconds())
			return max(time.Duration(seconds)*time.Second, s.now.Sub(s.Newest))
		}
	}
	return 0
}
