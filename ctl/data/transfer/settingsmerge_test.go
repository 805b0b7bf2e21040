package transfer

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestSettingsMerge(t *testing.T) {
	t.Parallel()
	schema := func(search string) (s api.Schema) {
		if err := json.Unmarshal([]byte(`{"signals":{"view":{"weight":1}},"search":{`+search+`}}`), &s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	const a, otherA, thirdA = `"synonyms":{"a":["x"]}`, `"synonyms":{"a":["y"]}`, `"synonyms":{"a":["z"]}`

	for name, tc := range map[string]struct{ base, source, target, want, conflict string }{
		"added in the source":   {source: a, want: a},
		"added in the target":   {target: a, want: a},
		"removed in the source": {base: a, target: a},
		"removed in the target": {base: a, source: a},
		"changed in the source": {base: a, source: otherA, target: a, want: otherA},
		"changed in the target": {base: a, source: a, target: otherA, want: otherA},
		"changed in both":       {base: a, source: otherA, target: thirdA, want: thirdA, conflict: "search.synonyms.a"},
		"changed and removed":   {base: a, target: otherA, want: otherA, conflict: "search.synonyms.a"},
		"removed and changed":   {base: a, source: otherA, conflict: "search.synonyms.a"},
		"a repeated line":       {base: a, source: otherA, target: otherA, want: otherA},
		"spelled-out defaults": {
			source: `"language":"german","popularity":2`, target: `"language":"english","popularity":1`, want: `"language":"german","popularity":2`,
		},
		"groups": {
			base:   `"synonym_groups":[["a","b"]]`,
			source: `"synonym_groups":[["e","f"]]`,
			target: `"synonym_groups":[["a","b"],["c","d"]]`,
			want:   `"synonym_groups":[["e","f"],["c","d"]]`,
		},
	} {
		m := settingsMerge{base: fingerprintsOf(schema(tc.base))}
		merged := m.merge(schema(tc.source), schema(tc.target))

		got, _ := json.Marshal(merged)
		want, _ := json.Marshal(normalized(schema(tc.want)))
		if string(got) != string(want) || strings.Join(m.conflicts, " ") != tc.conflict {
			t.Errorf("%s: got %s, with the conflicts %q; want %s, with the conflicts %q", name, got, m.conflicts, want, tc.conflict)
		}
	}
}

// A setting that the merge does not compare would silently be replaced in the target.
func TestSettingsMerge_ComparesEverySetting(t *testing.T) {
	t.Parallel()
	const notCompared = 5 // Search itself, Dimension, Analysis, Sharded and PlacedAs
	settings := reflect.TypeFor[api.Schema]().NumField() + reflect.TypeFor[api.SearchSettings]().NumField() - notCompared

	oneOfEach := api.Schema{
		Signals:    map[string]api.SignalType{"view": {}},
		Attributes: map[string]string{"price": "number"},
		Search: &api.SearchSettings{
			Synonyms:      map[string][]string{"a": {"b"}},
			SynonymGroups: [][]string{{"c", "d"}},
			Rules:         map[string]api.Rule{"sale": {}},
		},
	}
	const entryNames = 5 // Each entry has a second fingerprint for its name.
	if compared := len(fingerprintsOf(oneOfEach)) - entryNames; compared != settings {
		t.Errorf("the merge compares %d of %d settings", compared, settings)
	}
}
