package transfer

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// fingerprintLength is the length of a fingerprint, which holds 60 bits in base64.
const fingerprintLength = 10

// fingerprint identifies a setting together with its value.
func fingerprint(name string, value any) string {
	encoded, _ := json.Marshal([]any{name, value}) // Settings were decoded from JSON.
	sum := sha256.Sum256(encoded)
	return base64.RawURLEncoding.EncodeToString(sum[:])[:fingerprintLength]
}

// nameFingerprint identifies an entry, such as a rule, regardless of its value.
func nameFingerprint(entry string) string { return fingerprint("name", entry) }

// fingerprints is a set with the fingerprint of each of a collection's settings, and of each entry's name.
type fingerprints map[string]bool

func (f fingerprints) sorted() []string { return slices.Sorted(maps.Keys(f)) }

// fingerprintsOf returns the fingerprints of all settings in s that a settingsMerge compares.
func fingerprintsOf(s api.Schema) fingerprints {
	var m settingsMerge
	m.merge(s, s)
	return m.source
}

// settingsMerge is a three-way merge of a collection's settings. Each signal type, attribute, synonym entry, synonym group
// and rule counts as a separate setting. A setting that both sides have changed is a conflict, and keeps the target's value.
type settingsMerge struct {
	base fingerprints // the source's previous settings

	source    fingerprints // the source's current settings
	kept      []string     // the entries that only the target has
	added     []string     // the entries that the target gains, and that base lacks
	conflicts []string     // the settings that both sides have changed in different ways
}

// newMerge returns a merge into the settings target. base is empty for an input's first settings, which replace the
// target's defaults. Rules and synonyms are never defaults.
func newMerge(base fingerprints, target api.Schema) *settingsMerge {
	if len(base) == 0 {
		base = fingerprintsOf(withoutRulesAndSynonyms(target))
	}
	return &settingsMerge{base: base}
}

// differences returns the names of the settings that are not equal in source and target.
func differences(source, target api.Schema) []string {
	// A collection that predates this setting omits it, and its copy has the default.
	source.HistoryRetention = cmp.Or(source.HistoryRetention, target.HistoryRetention)

	var m settingsMerge
	m.merge(source, target)
	return slices.Concat(m.conflicts, m.added, m.kept)
}

// merge returns source with the changes that were made in target. Settings that describe the stored data, such as the
// dimension and the analyzer version, are always the source's.
func (m *settingsMerge) merge(source, target api.Schema) api.Schema {
	m.source = fingerprints{}
	s, t := normalized(source), normalized(target)

	s.HalfLife = mergeValue(m, "half_life", s.HalfLife, t.HalfLife)
	s.Signals = mergeEntries(m, "signals", s.Signals, t.Signals)
	s.Attributes = mergeEntries(m, "attributes", s.Attributes, t.Attributes)
	s.PersonalFeeds = mergeValue(m, "personal_feeds", s.PersonalFeeds, t.PersonalFeeds)
	s.HistoryRetention = mergeValue(m, "history_retention", s.HistoryRetention, t.HistoryRetention)
	s.NewItemScore = mergeValue(m, "new_item_score", s.NewItemScore, t.NewItemScore)
	s.PanelEntries = mergeValue(m, "panel_entries", s.PanelEntries, t.PanelEntries)
	s.LikeMinUsers = mergeValue(m, "like_min_users", s.LikeMinUsers, t.LikeMinUsers)

	// The fields are a single setting, because an empty map means all attributes.
	s.Search.Fields = mergeValue(m, "search.fields", s.Search.Fields, t.Search.Fields)
	s.Search.Language = mergeValue(m, "search.language", s.Search.Language, t.Search.Language)
	s.Search.Popularity = mergeValue(m, "search.popularity", s.Search.Popularity, t.Search.Popularity)
	s.Search.Links = mergeValue(m, "search.links", s.Search.Links, t.Search.Links)
	s.Search.Plain = mergeValue(m, "search.plain", s.Search.Plain, t.Search.Plain)
	s.Search.Synonyms = mergeEntries(m, "search.synonyms", s.Search.Synonyms, t.Search.Synonyms)
	s.Search.SynonymGroups = m.mergeGroups(s.Search.SynonymGroups, t.Search.SynonymGroups)
	s.Search.Rules = mergeEntries(m, "search.rules", s.Search.Rules, t.Search.Rules)
	return s
}

// mergeValue merges a setting that both sides have.
func mergeValue[T any](m *settingsMerge, name string, source, target T) T {
	ofSource, ofTarget := fingerprint(name, source), fingerprint(name, target)
	m.source[ofSource] = true
	if m.base[ofSource] {
		return target
	}

	if ofTarget != ofSource && !m.base[ofTarget] {
		m.conflicts = append(m.conflicts, name)
		return target
	}
	return source
}

// mergeEntries merges a setting in which either side can add and remove entries.
func mergeEntries[T any](m *settingsMerge, name string, source, target map[string]T) map[string]T {
	merged := map[string]T{}
	for key, value := range source {
		entry := name + "." + key
		m.source[nameFingerprint(entry)] = true
		if other, inTarget := target[key]; inTarget {
			merged[key] = mergeValue(m, entry, value, other)
			continue
		}

		ofSource := fingerprint(entry, value)
		m.source[ofSource] = true
		if isUnchanged := m.base[ofSource]; isUnchanged {
			continue // The target's removal stays.
		}

		if removedInTarget := m.base[nameFingerprint(entry)]; removedInTarget {
			m.conflicts = append(m.conflicts, entry)
			continue
		}
		merged[key] = value
		m.added = append(m.added, entry)
	}

	for key, value := range target {
		if _, inSource := source[key]; inSource {
			continue
		}

		entry := name + "." + key
		removedInSource := m.base[nameFingerprint(entry)]
		changedInTarget := !m.base[fingerprint(entry, value)]
		switch {
		case !removedInSource:
			merged[key] = value
			m.kept = append(m.kept, entry)
		case changedInTarget:
			merged[key] = value
			m.conflicts = append(m.conflicts, entry)
		}
	}
	return merged
}

// mergeGroups merges synonym groups, which are identified by their words. The source's groups come first, in their order.
func (m *settingsMerge) mergeGroups(source, target [][]string) (groups [][]string) {
	keyOf := func(group []string) string { return strings.Join(group, "/") }
	byKey := func(groups [][]string) map[string][]string {
		keyed := map[string][]string{}
		for _, group := range groups {
			keyed[keyOf(group)] = group
		}
		return keyed
	}

	merged := mergeEntries(m, "search.synonym_groups", byKey(source), byKey(target))
	for _, group := range slices.Concat(source, target) {
		if words, isKept := merged[keyOf(group)]; isKept {
			groups = append(groups, words)
			delete(merged, keyOf(group))
		}
	}
	return groups
}

// normalized returns s, with a copy of its search settings, in a form in which equal settings have equal fingerprints. A
// schema line may omit defaults that GET /collections/{name} spells out.
func normalized(s api.Schema) api.Schema {
	s = s.Explicit()
	defaults := new(entity.Schema).Searched()
	if s.Search.Language == defaults.Language {
		s.Search.Language = ""
	}
	if p := s.Search.Popularity; p != nil && *p == float64(defaults.Popularity)/entity.MilliPerWeight {
		s.Search.Popularity = nil
	}
	return s
}

// schemaOf returns the settings in a that a settingsMerge compares.
func schemaOf(a *api.CollectionAnswer) api.Schema {
	return api.Schema{
		HalfLife:         a.HalfLife,
		Signals:          a.Signals,
		Attributes:       a.Attributes,
		Search:           &a.Search,
		PersonalFeeds:    &a.PersonalFeeds,
		HistoryRetention: a.HistoryRetention,
		NewItemScore:     a.NewItemScore,
		PanelEntries:     a.PanelEntries,
		LikeMinUsers:     a.LikeMinUsers,
	}
}

// withoutRulesAndSynonyms returns a copy of s that has no rules, synonyms or synonym groups.
func withoutRulesAndSynonyms(s api.Schema) api.Schema {
	s = s.Explicit()
	s.Search.Rules = nil
	s.Search.Synonyms = nil
	s.Search.SynonymGroups = nil
	return s
}
