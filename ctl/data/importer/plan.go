package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	day  = 24 * time.Hour
	year = 365 * day

	// defaultHalfLife is the half-life of a collection that does not declare one.
	defaultHalfLife = 7 * day
	// weightlessAfter is the age in half-lives at which a signal has less than a thousandth of its weight.
	weightlessAfter = 10
)

// Plan describes the collection settings that an import needs.
type Plan struct {
	Schema api.Schema
	// Create is set if the collection does not exist, and Declare if Schema has to be sent.
	Create, Declare bool
	HalfLife        time.Duration
	// NewTypes lists the signal types that the collection does not have yet.
	NewTypes []string
	// Changes and Warnings are messages to show in the preview.
	Changes, Warnings []string
}

// HalfLifeError reports that the collection cannot have a half-life that suits the file.
type HalfLifeError struct {
	Detail string
	// Suitable is the requested half-life, or the recommended one if none was requested.
	Suitable time.Duration
	// Weightless is set if the events would have decayed to almost nothing and no half-life was requested.
	// InUse is set if the collection already has signals.
	Weightless, InUse bool
}

func (e *HalfLifeError) Error() string { return e.Detail }

// MakePlan determines the collection settings for an import. have is nil if the collection does not exist, s
// is nil unless the file contains signals, and halfLife is 0 unless the user requested one. Errors are of
// type *HalfLifeError or *ColumnError.
func MakePlan(have *api.CollectionAnswer, s *Survey, types Types, halfLife time.Duration) (Plan, error) {
	p := Plan{Create: have == nil, Declare: have == nil, HalfLife: defaultHalfLife}
	p.Schema.Signals = map[string]api.SignalType{}
	if have != nil {
		p.Schema, p.HalfLife = schemaOf(have), time.Duration(have.HalfLifeMS)*time.Millisecond
	}
	if err := p.addTypes(types); err != nil {
		return p, err
	}
	if err := p.chooseHalfLife(s, halfLife, have != nil && have.InUse); err != nil {
		return p, err
	}
	p.Schema.HalfLife = p.HalfLife.String()
	return p, nil
}

// schemaOf returns a schema that leaves c unchanged when declared.
func schemaOf(c *api.CollectionAnswer) api.Schema {
	s := api.Schema{
		Signals: map[string]api.SignalType{}, Attributes: c.Attributes, Search: &c.Search, PersonalFeeds: &c.PersonalFeeds,
		NewItemScore: c.NewItemScore, PanelEntries: c.PanelEntries, LikeMinUsers: c.LikeMinUsers, Sharded: c.Sharded,
	}
	maps.Copy(s.Signals, c.Signals)
	if c.Dimension != nil {
		s.Dimension = *c.Dimension
	}
	return s
}

func (p *Plan) addTypes(types Types) error {
	var added []string
	for _, name := range slices.Sorted(maps.Keys(types.Used)) {
		if _, ok := p.Schema.Signals[name]; ok {
			continue
		}
		t := types.Used[name]
		p.Schema.Signals[name] = t
		p.NewTypes = append(p.NewTypes, name)
		if t.Means != "" {
			added = append(added, fmt.Sprintf("%q (means %s)", name, t.Means))
		} else {
			added = append(added, fmt.Sprintf("%q (weight %v)", name, t.Weight))
		}
	}
	switch n := len(p.Schema.Signals); {
	case n > maxTypes:
		return columnError("the file has %d new signal types, which would bring the collection to %d, limit %d; pass --signal or another --collection", len(added), n, maxTypes)
	case n == 0:
		p.Schema.Signals[typeView] = usualType(typeView)
	case added != nil:
		p.Declare, p.Changes = true, append(p.Changes, "new signal types: "+strings.Join(added, ", "))
	}
	return nil
}

// chooseHalfLife changes the half-life only on request. Old events count for personalized feeds regardless of
// it, and a longer one would make popularity less current.
func (p *Plan) chooseHalfLife(s *Survey, asked time.Duration, inUse bool) error {
	if asked != 0 && asked != p.HalfLife {
		if inUse {
			return &HalfLifeError{Suitable: asked, InUse: true, Detail: fmt.Sprintf(
				"the collection already has signals and a half-life of %s; an import does not change it to %s, because that would affect those signals too", Duration(p.HalfLife), Duration(asked))}
		}
		p.HalfLife, p.Declare, p.Changes = asked, true, append(p.Changes, "the half-life becomes "+Duration(asked))
	}
	if s == nil || s.Newest.IsZero() {
		return nil
	}

	newest, suitable := s.now.Sub(s.Newest), suitableHalfLife(s.medianAge())
	switch {
	case newest/weightlessAfter <= p.HalfLife:
	case asked == 0 && p.HalfLife != defaultHalfLife:
		return &HalfLifeError{Suitable: suitable, Weightless: true, InUse: inUse, Detail: fmt.Sprintf(
			"the events would be weightless: the newest is %s old and the collection's half-life is %s, so each keeps less than a thousandth of its weight; pass --half-life %[2]s to import them anyway",
			roughly(newest), Duration(p.HalfLife))}
	default:
		p.Warnings = append(p.Warnings, fmt.Sprintf("even the newest event is %s old: the events personalize feeds, but with a half-life of %s, "+
			"one new signal outweighs all of them in popularity; with --half-life %s they keep their weight", roughly(newest), Duration(p.HalfLife), Duration(suitable)))
	}
	return nil
}

// suitableHalfLife rounds age up to a convenient half-life of at most 100 years, so that an event of that age
// keeps at least half its weight.
func suitableHalfLife(age time.Duration) time.Duration {
	for _, d := range []time.Duration{time.Hour, day, 7 * day, 30 * day, 90 * day, 180 * day, year, 2 * year, 5 * year, 10 * year, 20 * year, 50 * year} {
		if age <= d {
			return d
		}
	}
	return 100 * year
}

// Duration formats d in the syntax of --half-life.
func Duration(d time.Duration) string {
	switch {
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}

// roughly formats an age, rounded down.
func roughly(age time.Duration) string {
	switch {
	case age >= 2*year:
		return fmt.Sprintf("%d years", age/year)
	case age >= 2*day:
		return fmt.Sprintf("%d days", age/day)
	}
	return words.Age(age)
}
