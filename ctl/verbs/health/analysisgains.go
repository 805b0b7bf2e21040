package health

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Gains counts the sampled items that the latest analyzer version would index differently.
type Gains struct {
	Sampled int `json:"sampled"`
	// HiddenWords counts items with visible words that are not currently searchable.
	HiddenWords int `json:"hidden_words"`
	// Times counts items with timestamps whose digits currently match searches.
	Times int `json:"times"`
	// Compounds counts items with compound names such as NullPointerException, or with long numbers written
	// in groups.
	Compounds int `json:"compounds"`
}

// Any reports whether the latest analyzer version would help.
func (g Gains) Any() bool { return g.HiddenWords+g.Times+g.Compounds > 0 }

// compareAnalyses returns the gains for a sample of a collection's items. Each element of items holds one item's
// attributes.
func compareAnalyses(settings api.CollectionAnswer, items []json.RawMessage) (g Gains) {
	version, isKnown := text.VersionOf(settings.Analysis)
	if !isKnown || version == text.Latest {
		return g
	}
	now, latest := collectionWith(settings.Search, version), collectionWith(settings.Search, text.Latest)
	analyzer := latest.Analyzer()

	for _, attrs := range items {
		var compact bytes.Buffer // Text extraction expects compact JSON.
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
		if version < text.Version4 && slices.ContainsFunc(after, func(s string) bool { return hasCompound(analyzer, s) }) {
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

// hasFurtherWord reports whether texts contain a word that others do not.
func hasFurtherWord(texts, others []string) bool {
	known := map[string]bool{}
	for _, s := range others {
		for start, end := range text.Places(s) {
			known[strings.ToLower(s[start:end])] = true
		}
	}

	for _, s := range texts {
		for start, end := range text.Places(s) {
			// Before version 3, a word that contains an HTML entity is indexed in pieces, so it counts as a
			// gain too.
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
