package health

import (
	"encoding/json"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestCompareAnalyses_CountsWhatTheLatestAnalysisChanges(t *testing.T) {
	t.Parallel()
	items := []json.RawMessage{
		[]byte(`{"title": "Kettle", "note": "<p>See https://example.com</p>"}`),
		[]byte("{\"body\":\"Paste the `<script>` tag before `</body>`. Check your firewall.\"}"),
		[]byte(`{"created_at":"2023-11-05T09:15:00Z"}`),
		[]byte(`{"body":"A NullPointerException"}`),
		[]byte(`{"phone":"(415) 555-2671","isbn":"978-0-306-40615-7"}`),
		[]byte(`{"isbn":"978-0-306-40615-7","ean":9780306406157}`),
		[]byte(`null`),
	}
	for name, tc := range map[string]struct {
		settings api.CollectionAnswer
		want     Gains
	}{
		"analysis 3":    {api.CollectionAnswer{Analysis: 3}, Gains{Sampled: 6, HiddenWords: 1, Times: 1, Compounds: 2}},
		"analysis 2":    {api.CollectionAnswer{Analysis: 2}, Gains{Sampled: 6, Times: 1, Compounds: 2}},
		"analysis 4":    {api.CollectionAnswer{Analysis: 4}, Gains{Sampled: 6}},
		"the latest":    {api.CollectionAnswer{Analysis: 5}, Gains{}},
		"an old member": {api.CollectionAnswer{}, Gains{}},
		"a number in a field": {
			api.CollectionAnswer{Analysis: 4, Search: api.SearchSettings{Fields: map[string]int{"ean": 1}}}, Gains{Sampled: 6, HiddenWords: 1},
		},
		"named fields": {
			api.CollectionAnswer{Analysis: 3, Search: api.SearchSettings{Fields: map[string]int{"title": 3, "created_at": 1}}}, Gains{Sampled: 6},
		},
	} {
		if got := compareAnalyses(tc.settings, items); got != tc.want {
			t.Errorf("%s: %+v, want %+v", name, got, tc.want)
		}
	}
}
