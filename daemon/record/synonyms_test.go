package record_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/record"
)

func TestSchema_RefusesBadSynonyms(t *testing.T) {
	for synonyms, want := range map[string]string{
		`[]`:                          "an object",
		`{"a":"b"}`:                   "an array of strings",
		`{"a":[1]}`:                   "an array of strings",
		`{"a":[]}`:                    "0 synonyms, expected 1 to 16",
		`{"?":["b"]}`:                 "0 words",
		`{"a":["b\tc"]}`:              "control character",
		`{"a":["1 2 3 4 5 6 7 8 9"]}`: "9 words, expected 1 to 8",
		`{"a":["` + strings.Repeat("b", 40_000) + `"]}`: "limit 32768",
	} {
		if _, _, err := record.Schema([]byte(`{"search":{"synonyms":` + synonyms + `}}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want an error with %q", synonyms, err, want)
		}
	}
}

func TestSchema_RefusesBadSynonymGroups(t *testing.T) {
	for groups, want := range map[string]string{
		`["a","b"]`:         "an array of arrays of strings",
		`{"a":["b"]}`:       "an array of arrays of strings",
		`[["a","b"],["c"]]`: "group 2 has 1 synonyms, expected 2 to 16",
		`[["a",""]]`:        "0 words",
		`[["a","b\nc"]]`:    "control character",
		`[` + strings.Repeat(`["a","b"],`, 1000) + `["a","b"]]`: "1001 entries, limit 1000",
	} {
		_, _, err := record.Schema([]byte(`{"search":{"synonym_groups":` + groups + `}}`))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "search.synonym_groups") {
			t.Errorf("%.40s: got %v, want an error with %q", groups, err, want)
		}
	}
}
