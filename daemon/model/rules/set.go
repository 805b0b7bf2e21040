package rules

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Set holds a collection's rules, indexed by their conditions so that a request costs nothing for the rules that do not apply
// to it. It is immutable. A nil Set has no rules.
type Set struct {
	language string

	byWords  map[string][]*rule   // the rules with a query, by the joined terms of that query
	byFilter map[valueKey][]*rule // the other rules, by their first condition
	// lengths lists the distinct numbers of words in the queries that may be a part of a request's.
	lengths []int
}

// rule is an api.Rule with its strings parsed.
type rule struct {
	api.Rule
	name       string
	words      int
	conditions filter.Filter
	boosts     []Boost
	rank       int // in the order of precedence, from 0
}

// Boost multiplies the scores of the items that satisfy a filter.
type Boost struct {
	Filter filter.Filter
	Factor float64
}

// valueKey is the same for equal conditions, and differs for most others.
type valueKey struct{ attribute, value string }

func keyOf(c filter.Condition) valueKey {
	if len(c.Values) == 0 {
		return valueKey{attribute: c.Attribute}
	}
	return valueKey{attribute: c.Attribute, value: slices.Min(c.Values)}
}

// Compile indexes rules, which Encode has accepted. language is the collection's, and decides how words are stemmed.
func Compile(rules map[string]api.Rule, language string) (*Set, error) {
	s := &Set{language: language, byWords: map[string][]*rule{}, byFilter: map[valueKey][]*rule{}}

	var all []*rule
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		r, err := parse(name, rules[name])
		if err != nil {
			return nil, fmt.Errorf("merchandising rule %q: %w", name, err)
		}
		all = append(all, r)

		if r.Query == nil {
			key := keyOf(r.conditions[0])
			s.byFilter[key] = append(s.byFilter[key], r)
			continue
		}

		terms := s.termsOf(*r.Query)
		key := joined(terms)
		r.words = len(terms)
		s.byWords[key] = append(s.byWords[key], r)
		if r.Match == api.RuleContains && !slices.Contains(s.lengths, r.words) {
			s.lengths = append(s.lengths, r.words)
		}
	}

	slices.SortStableFunc(all, byPrecedence) // Names break the ties.
	for i, r := range all {
		r.rank = i
	}
	return s, nil
}

func parse(name string, given api.Rule) (_ *rule, err error) {
	r := &rule{Rule: given, name: name}
	r.conditions, err = filter.Parse(given.Filter)
	if err != nil {
		return nil, err
	}

	for _, boost := range given.Boost {
		conditions, factor, err := filter.ParseBoost(boost)
		if err != nil {
			return nil, err
		}
		r.boosts = append(r.boosts, Boost{Filter: conditions, Factor: factor})
	}
	return r, nil
}

// byPrecedence puts the more specific of two rules first.
func byPrecedence(a, b *rule) int {
	kind := func(r *rule) int {
		switch {
		case r.Query == nil:
			return 2
		case r.Match != api.RuleContains:
			return 0
		case r.words > 0:
			return 1
		}
		return 3 // It applies to every search.
	}
	return cmp.Or(cmp.Compare(kind(a), kind(b)), cmp.Compare(b.words, a.words), cmp.Compare(len(b.conditions), len(a.conditions)))
}

// maxRequestWords is the number of words of a request that are compared with rules. A search ignores any further ones.
const maxRequestWords = 64

// termsOf returns the stems of a query's words. It removes accents first, because they can change how a word is stemmed.
func (s *Set) termsOf(query string) (terms []string) {
	// Rules do not depend on the index, so they always use the latest version. A borrowed analyzer caches the stems, which the
	// search then does not have to compute again.
	analyzer := text.BorrowAnalyzer(s.language, text.Latest)
	defer analyzer.Release()

	for word := range text.Words(query) {
		if folded := analyzer.Fold(word); folded != "" {
			terms = append(terms, analyzer.Term(folded))
		}
		if len(terms) == maxRequestWords {
			break
		}
	}
	return terms
}

func joined(terms []string) string { return strings.Join(terms, " ") }

// Request is the part of a search or a feed that decides which rules apply.
type Request struct {
	IsFeed bool
	Text   string // the words of a search, without the excluded ones
	Filter filter.Filter
	At     time.Time
}

// matching returns the rules that apply to r, in order of precedence.
func (s *Set) matching(r Request) []*rule {
	var found []*rule
	if !r.IsFeed && len(s.byWords) > 0 {
		found = s.withWords(s.termsOf(r.Text))
	}
	for _, c := range r.Filter {
		found = append(found, s.byFilter[keyOf(c)]...)
	}

	found = slices.DeleteFunc(found, func(x *rule) bool { return !x.isInForce(r.At) || !x.fits(r.Filter) })
	slices.SortFunc(found, func(a, b *rule) int { return cmp.Compare(a.rank, b.rank) })
	return slices.Compact(found)
}

// withWords returns a new slice of the rules whose query matches terms. It may list a rule several times.
func (s *Set) withWords(terms []string) []*rule {
	found := slices.Clone(s.byWords[joined(terms)])

	looked := map[string]bool{} // A query that repeats a word must not multiply the rules for it.
	for _, length := range s.lengths {
		for start := 0; start+length <= len(terms); start++ {
			key := joined(terms[start : start+length])
			candidates := s.byWords[key]
			if len(candidates) == 0 || looked[key] {
				continue
			}

			looked[key] = true
			for _, x := range candidates {
				if x.Match == api.RuleContains {
					found = append(found, x)
				}
			}
		}
	}
	return found
}

func (r *rule) isInForce(at time.Time) bool {
	hasEnded := !r.Until.IsZero() && !at.Before(r.Until)
	return !at.Before(r.From) && !hasEnded
}

// fits reports whether a request's filter has the conditions that r needs.
func (r *rule) fits(given filter.Filter) bool {
	if r.Query == nil && r.Match == api.RuleExact {
		return areSame(given, r.conditions)
	}
	return hasAll(given, r.conditions)
}

func hasAll(f, wanted filter.Filter) bool {
	for _, c := range wanted {
		if !slices.ContainsFunc(f, func(other filter.Condition) bool { return isSame(c, other) }) {
			return false
		}
	}
	return true
}

func areSame(a, b filter.Filter) bool { return hasAll(a, b) && hasAll(b, a) }

// isSame reports whether two conditions differ at most in the order of their values and alternatives.
func isSame(a, b filter.Condition) bool {
	if a.Attribute != b.Attribute || a.Not != b.Not || a.Any != b.Any {
		return false
	}

	sorted := func(values []string) []string { return slices.Compact(slices.Sorted(slices.Values(values))) }
	hasSameValues := slices.Equal(sorted(a.Values), sorted(b.Values)) && reflect.DeepEqual(a.Ranges, b.Ranges)
	return hasSameValues && areSame(a.Either, b.Either) && areSame(a.Element, b.Element)
}
