package record

import (
	"encoding/json"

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
