package record

import (
	"encoding/json"
	"maps"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// synonyms reads {words: [words, …], …}.
func synonyms(path string, f field) (entity.Synonyms, error) {
	named, err := within(path, f)
	if err != nil {
		return "", err
	}
	entries := make(map[string][]string, len(named))
	for _, n := range named {
		var others []string
		if n.value.Kind() != '[' || json.Unmarshal(n.value, &others) != nil {
			return "", wants(path+"."+api.Shortened(n.name), "an array of strings", n.value)
		}
		entries[n.name] = others
	}
	s, err := entity.MakeSynonyms(entries)
	if err != nil {
		return "", api.BadField(path, "%v", err)
	}
	return s, nil
}

// synonymGroups reads [[words, words, …], …].
func synonymGroups(path string, f field) (groups [][]string, _ error) {
	if f.value.Kind() != '[' || json.Unmarshal(f.value, &groups) != nil {
		return nil, wants(path, `an array of arrays of strings, such as [["couch","sofa"]]`, f.value)
	}
	return groups, nil
}

// dropPatchedSynonyms removes the entries from settings that patch names in any spelling. Otherwise a patch of cilantro
// would leave Cilantro in force.
func dropPatchedSynonyms(settings, patch map[string]any) {
	entriesIn := func(schema map[string]any) map[string]any {
		search, _ := schema["search"].(map[string]any)
		entries, _ := search["synonyms"].(map[string]any)
		return entries
	}

	isPatched := map[string]bool{}
	for words := range entriesIn(patch) {
		isPatched[entity.SynonymKey(words)] = true
	}
	if len(isPatched) > 0 {
		maps.DeleteFunc(entriesIn(settings), func(words string, _ any) bool { return isPatched[entity.SynonymKey(words)] })
	}
}
