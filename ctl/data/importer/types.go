package importer

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Default signal types for a file that does not specify any.
const (
	typeView      = "view"
	typeRating    = "rating"
	typeLowRating = "low_rating"
)

// Types maps rows to signal types. Use the zero value for files of items or embeddings.
type Types struct {
	// Used maps the types that occur in the rows to their existing or required declarations.
	Used map[string]api.SignalType
	// Counts maps the same types to the number of rows that become each.
	Counts map[string]uint64

	names       map[string]string // the type for each value of the signal column
	only        string            // the type of all rows, if no column decides it
	dislikeUpTo float64
	scale       *scale // nil if any rating is accepted
}

// Types determines the signal types for the file that s describes. declared holds the collection's existing
// types.
func (m *Mapping) Types(s *Survey, declared map[string]api.SignalType) Types {
	t := Types{Used: map[string]api.SignalType{}, Counts: map[string]uint64{}, names: map[string]string{}, scale: s.scale}
	use := func(value string, rows uint64) string {
		name := typeName(value, declared, t.Used)
		declaration, ok := declared[name]
		if !ok {
			declaration = usualType(name)
		}
		t.Used[name], t.names[value] = declaration, name
		t.Counts[name] += rows
		return name
	}
	switch {
	case m.has(Signal):
		for _, value := range s.Signals {
			use(value, s.bySignal[value])
		}
	case m.has(Rating):
		t.dislikeUpTo = s.limit
		if s.MaxRating > t.dislikeUpTo {
			use(typeRating, s.Events-s.unrated-s.dislikes())
		}
		if s.MinRating <= t.dislikeUpTo {
			use(typeLowRating, s.dislikes())
		}
		if s.unrated > 0 {
			use(typeView, s.unrated)
		}
	default:
		t.only = use(cmp.Or(m.choices.Signal, typeView), s.Events)
	}
	return t
}

// of returns the type and the weight of an event.
func (t Types) of(e event) (signal string, weight float64) {
	switch {
	case t.only != "" || e.signal != nil:
		return cmp.Or(t.only, t.names[string(e.signal)], string(e.signal)), cmp.Or(e.weight, 1)
	case e.unrated:
		return cmp.Or(t.names[typeView], typeView), cmp.Or(e.weight, 1)
	case e.rating <= t.dislikeUpTo:
		return cmp.Or(t.names[typeLowRating], typeLowRating), cmp.Or(e.weight, 1)
	}
	return cmp.Or(t.names[typeRating], typeRating), cmp.Or(e.weight, max(e.rating, api.MinWeight))
}

// dislikeLimit returns the highest rating that counts as a dislike. That is two fifths of the scale, such as
// 2 out of 5 stars, or 0 for thumbs up/down and for scales with negative ratings.
func dislikeLimit(lowest, highest float64) float64 {
	switch {
	case highest <= 1 || lowest < 0:
		return 0
	case highest <= 5:
		return 2
	case highest <= 10:
		return 4
	}
	return 40
}

// possibleLimits returns the dislike thresholds that the file can end up with.
func (m *Mapping) possibleLimits() []float64 {
	if given := m.choices.DislikeUpTo; given != nil {
		return []float64{*given}
	}
	if earlier, _ := earlierScale(m.choices.Earlier); earlier != nil {
		return []float64{*earlier}
	}

	var limits []float64
	for _, top := range bandTops {
		limits = append(limits, dislikeLimit(0, top))
	}
	return slices.Compact(limits)
}

// typeName returns the signal type for value, matching existing types case-insensitively. A new name such as
// View or VIEW is lower-cased, but camel case such as addToCart is preserved.
func typeName(value string, declared, used map[string]api.SignalType) string {
	if _, ok := declared[value]; ok {
		return value
	}
	for _, name := range append(slices.Sorted(maps.Keys(declared)), slices.Sorted(maps.Keys(used))...) {
		if strings.EqualFold(name, value) {
			return name
		}
	}

	// A full stop, full-width letters or decomposed accents do not make another type.
	if plain := strings.TrimRight(norm.NFKC.String(value), "."); plain != value && plain != "" {
		return typeName(plain, declared, used)
	}

	_, first := utf8.DecodeRuneInString(value)
	if rest := value[first:]; rest == strings.ToLower(rest) || rest == strings.ToUpper(rest) {
		return strings.ToLower(value)
	}
	return value
}

// showsNoInterest matches the bare names of impressions, and of events that undo an earlier event.
var showsNoInterest = regexp.MustCompile(`impression|shown$|(list|promotion|promo)(view|filter)|view(item|product)?(list|promotion|promo|searchresults)|` +
	`^(skip|skipped|ignored?|dismiss(ed)?)$|remove|refund|cancel|^return(ed)?$|orderreturn|^un(like|save|follow|fav|subscri|bookmark)`)

// usualType infers a new type's declaration from its name. Treating a dislike as interest would show the user
// more of the same.
func usualType(name string) api.SignalType {
	if isDislike(name) {
		return api.SignalType{Means: "dislike"}
	}
	if showsNoInterest.MatchString(bare(name)) || isNegated(name) {
		return api.SignalType{Means: "seen"}
	}
	return api.SignalType{Weight: 1}
}

// Explain describes how rows are mapped to signal types, or returns "" if a column specifies them.
func (t Types) Explain(m *Mapping) string {
	switch {
	case m.has(Signal):
		return ""
	case !m.has(Rating):
		return fmt.Sprintf("every row becomes a %q signal (--signal)", t.only)
	}
	weight := " and has the rating as its weight"
	if m.has(Weight) {
		weight = ""
	}
	explanation := fmt.Sprintf("a rating above %v becomes a %q signal, which shows interest%s; any other becomes a %q, a dislike (--dislike-up-to)",
		t.dislikeUpTo, typeRating, weight, typeLowRating)
	if m.unrated.list != "" {
		explanation += fmt.Sprintf("; a row without a rating becomes a %q (--unrated=%s)", typeView, words.Quote(m.unrated.list))
	}
	return explanation
}
