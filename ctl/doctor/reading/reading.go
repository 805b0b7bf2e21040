// Package reading finds out whether searches would find the items of a collection better with the latest analysis of texts.
//
// It compares the words that both versions find in a sample of the items. The package is pure.
//
// Callers: the command doctor.
package reading

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/text"
)

// Gains counts the items of a sample for which the latest analysis changes something.
type Gains struct {
	Sampled int `json:"sampled"`
	// HiddenWords have words that a reader sees and that no search finds.
	HiddenWords int `json:"hidden_words"`
	// Times have times whose numbers match searches.
	Times int `json:"times"`
	// Compounds have names such as NullPointerException, or long numbers in groups.
	Compounds int `json:"compounds"`
}

// Any reports whether the latest analysis would help.
func (g Gains) Any() bool { return g.HiddenWords+g.Times+g.Compounds > 0 }

// Compare returns the gains for some items of a collection, given by their attributes.
func Compare(settings api.CollectionAnswer, items []json.RawMessage) (g Gains) {
	version, isKnown := text.VersionOf(settings.Analysis)
	if !isKnown || version == text.Latest {
		return g
	}
	now, latest := collectionWith(settings.Search, version), collectionWith(settings.Search, text.Latest)
	analyzer := latest.Analyzer()

	for _, attrs := range items {
		var compact bytes.Buffer // The texts of an item are read from JSON without spaces.
		if !bytes.HasPrefix(attrs, []byte("{")) || json.Compact(&compact, attrs) != nil {
			continue
		}
		before, after := textsOf(now, compact.Bytes()), textsOf(latest, compact.Bytes())

		g.Sampled++
		if hasFurtherWord(after, before) {
			g.HiddenWords++
		}
		if slices.ContainsFunc(before, func(s string) bool { return text.IsTime(s) && !slices.Contains(after, s) }) {
			g.Times++
		}
		if slices.ContainsFunc(after, func(s string) bool { return hasCompound(analyzer, s) }) {
			g.Compounds++
		}
	}
	return g
}

func collectionWith(settings api.SearchSettings, version text.Version) *entity.Collection {
	search := &entity.Search{Language: text.NoLanguage}
	for name, weight := range settings.Fields {
		search.Fields = append(search.Fields, entity.SearchField{Name: name, Weight: weight})
	}
	return &entity.Collection{Schema: entity.Schema{Search: search, Analysis: version, Links: settings.Links, Plain: settings.Plain}}
}

func textsOf(c *entity.Collection, attrs []byte) (all []string) {
	for s := range c.Texts(attrs) {
		all = append(all, s)
	}
	return all
}

// hasFurtherWord reports whether some texts have a word that the others lack.
func hasFurtherWord(texts, others []string) bool {
	known := map[string]bool{}
	for _, s := range others {
		for start, end := range text.Places(s) {
			known[strings.ToLower(s[start:end])] = true
		}
	}

	for _, s := range texts {
		for start, end := range text.Places(s) {
			// Before version 3, a word with an entity is indexed in pieces. It is a gain as well.
			if !known[strings.ToLower(s[start:end])] {
				return true
			}
		}
	}
	return false
}

func hasCompound(a *text.Analyzer, s string) bool {
	for n := range a.Numbers(s) {
		if !strings.HasPrefix(s[n.Start:], strings.Join(n.Groups, "-")) { // Earlier versions join the groups between hyphens too.
			return true
		}
	}

	for start, end := range text.Places(s) {
		for range a.Pairs(s[start:end]) {
			return true
		}
	}
	return false
}
