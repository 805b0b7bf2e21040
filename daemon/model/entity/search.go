package entity

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Limits and defaults of Search.
const (
	MaxFieldWeight    = 100
	MaxPopularity     = 10_000 // thousandths
	DefaultPopularity = 1000
)

// Search says how the items of a collection are searched.
type Search struct {
	// Fields are the attributes whose texts are searched, sorted by name; none: all, see Collection.Texts.
	Fields   []SearchField
	Language string // one of text.Languages
	// Popularity is how much a text score grows for the most popular item, in thousandths.
	Popularity int
}

// SearchField is an attribute whose text is searched.
type SearchField struct {
	Name   string
	Weight int // 1 to MaxFieldWeight: how often each of its words counts
}

// DefaultSearch returns the settings of a collection that declares none.
func DefaultSearch() Search {
	return Search{Language: text.DefaultLanguage, Popularity: DefaultPopularity}
}

// Searched returns the settings in force.
func (s *Schema) Searched() Search {
	if s.Search == nil {
		return DefaultSearch()
	}
	return *s.Search
}

// weight returns how often the words of the field with a name count; 0: s has no such field.
func (s *Search) weight(name []byte) int {
	for _, f := range s.Fields {
		if f.Name == string(name) {
			return f.Weight
		}
	}
	return 0
}

// AnalysesAlike reports whether an item has the same terms with both schemas.
func (s *Schema) AnalysesAlike(o *Schema) bool {
	settings := s.Searched()
	readsAlike := s.Links == o.Links && s.Plain == o.Plain || s.Analysis < text.Version3 // Earlier versions search all links and markup.
	return s.effectiveAnalysis() == o.effectiveAnalysis() && readsAlike && !settings.reindexes(o.Searched())
}

// effectiveAnalysis returns the earliest analyzer version that gives items the same terms as s does.
func (s *Schema) effectiveAnalysis() text.Version {
	if s.Analysis == text.Version5 && !s.searchesNumbers() {
		return text.Version4
	}
	return s.Analysis
}

// searchesNumbers reports whether numbers are indexed like strings. That takes a list of fields, because every price
// and quantity would match a query otherwise.
func (s *Schema) searchesNumbers() bool {
	return s.Analysis >= text.Version5 && len(s.Searched().Fields) > 0
}

// SearchesAlike reports whether both schemas have the same fields, language and settings for links and markup.
func (s *Schema) SearchesAlike(o *Schema) bool {
	settings := s.Searched()
	return s.Links == o.Links && s.Plain == o.Plain && !settings.reindexes(o.Searched())
}

// NeedsTitles reports whether s has settings that the log may only have if it uses the capability titles.
func (s *Schema) NeedsTitles() bool { return s.Analysis >= text.Version3 || s.Links }

// NeedsProse reports whether s has settings that the log may only have if it uses the capability prose.
func (s *Schema) NeedsProse() bool {
	return s.Analysis >= text.Version4 || s.Plain || text.IsLaterLanguage(s.Searched().Language)
}

// NeedsSync reports whether s has settings that the log may only have if it uses the capability sync.
func (s *Schema) NeedsSync() bool {
	return s.Analysis >= text.Version5 || s.Synonyms.hasGroups() || s.PlacedAs != "" || s.Rules != ""
}

// NamedAnalysis returns the version of the analysis that a declaration names. If it names none, a collection keeps its version, and a
// new one gets the latest.
func (s *Schema) NamedAnalysis() (v text.Version, named bool) {
	return s.Analysis, s.Analysis >= text.Version3 || s.NamesEarlyAnalysis
}

// NameAnalysis makes a declaration name a version of the analysis.
func (s *Schema) NameAnalysis(v text.Version) {
	s.Analysis = v
	s.NamesEarlyAnalysis = v < text.Version3
}

// analysisExtra stores Schema.Analysis from version 3 on. An earlier version is stored only in a declaration that names it, which needs
// the capability analyses.
//
//	| number of the version u8 |
var analysisExtra = extra{
	tag: 8,
	encode: func(s *Schema) []byte {
		v, named := s.NamedAnalysis()
		if !named {
			return nil
		}
		return []byte{byte(v.Number())}
	},
	decode: func(s *Schema, value []byte) error {
		if len(value) == 0 { // A declaration without a version keeps the present one.
			return nil
		}
		v, known := text.VersionOf(int(value[0]))
		if len(value) > 1 || !known {
			return fmt.Errorf("%x is no version of the analysis", value)
		}
		s.NameAnalysis(v)
		return nil
	},
}

// switchExtra stores a setting that is true or false.
//
//	| 1 u8 |
func switchExtra(tag uint64, setting func(*Schema) *bool) extra {
	return extra{
		tag: tag,
		encode: func(s *Schema) []byte {
			if !*setting(s) {
				return nil
			}
			return []byte{1}
		},
		decode: func(s *Schema, value []byte) error {
			*setting(s) = len(value) > 0
			if len(value) > 0 && string(value) != "\x01" {
				return fmt.Errorf("%x is not 1", value)
			}
			return nil
		},
	}
}

func (s *Search) reindexes(next Search) bool {
	return s.Language != next.Language || !slices.Equal(s.Fields, next.Fields)
}

func (s *Search) equal(o *Search) bool {
	return s == o || s != nil && o != nil && !s.reindexes(*o) && s.Popularity == o.Popularity
}

// normal returns s with sorted fields, or nil if it has only defaults. It shares no memory with s.
func (s *Search) normal() *Search {
	if s == nil {
		return nil
	}
	n := &Search{Language: strings.Clone(s.Language), Popularity: s.Popularity}
	for _, f := range s.Fields {
		n.Fields = append(n.Fields, SearchField{strings.Clone(f.Name), f.Weight})
	}
	slices.SortFunc(n.Fields, func(a, b SearchField) int { return cmp.Compare(a.Name, b.Name) })
	if d := DefaultSearch(); n.equal(&d) {
		return nil
	}
	return n
}

func (s *Search) validate() error {
	if s == nil {
		return nil
	}
	switch {
	case !slices.Contains(text.Languages(), s.Language):
		// The logs of early releases put this text into the digest, so the list never grows. Requests are refused earlier, with all languages.
		return fmt.Errorf("search: language %q is not one of %s", s.Language, strings.Join(text.EarlyLanguages(), ", "))
	case s.Popularity < 0 || s.Popularity > MaxPopularity:
		return fmt.Errorf("search: popularity is %d/1000, limit %d/1000", s.Popularity, MaxPopularity)
	case len(s.Fields) > MaxAttributes:
		return fmt.Errorf("search: %d fields, limit %d", len(s.Fields), MaxAttributes)
	}
	for i, f := range s.Fields {
		if err := CheckID(f.Name); err != nil {
			return fmt.Errorf("search: field %d: %w", i, err)
		}
		if f.Weight < 1 || f.Weight > MaxFieldWeight {
			return fmt.Errorf("search: field %q has weight %d, expected 1 to %d", f.Name, f.Weight, MaxFieldWeight)
		}
		if slices.IndexFunc(s.Fields, func(o SearchField) bool { return o.Name == f.Name }) != i {
			return fmt.Errorf("search: field %q is there twice", f.Name)
		}
	}
	return nil
}

func (s *Search) append(b []byte) []byte {
	b = appendText(b, s.Language)
	b = appendUvarint(b, s.Popularity)
	b = appendUvarint(b, len(s.Fields))
	for _, f := range s.Fields {
		b = appendText(appendUvarint(b, f.Weight), f.Name)
	}
	return b
}

func readSearch(d *fields.Reader) *Search {
	s := &Search{Language: d.Text(), Popularity: int(min(d.Uvarint(), MaxPopularity+1))}
	for range d.AtMost(MaxAttributes, "searched fields", d.Count(1)) {
		s.Fields = append(s.Fields, SearchField{Weight: int(min(d.Uvarint(), MaxFieldWeight+1)), Name: d.Text()})
	}
	return s
}
