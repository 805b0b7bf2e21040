package transfer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestReadExport_FindsTheAnalysis(t *testing.T) {
	t.Parallel()
	const link = `{"note": "See https://kilnworks.example"}`
	for name, tc := range map[string]struct {
		header, settings, attrs string
		want                    int
		wantGuess               bool
	}{
		"the header has it":         {header: `"analyses":{"films":3},`, attrs: link, want: 3},
		"the header has the latest": {header: `"analyses":{"films":4},`, attrs: link, want: 4},
		"a link":                    {attrs: link, want: 2, wantGuess: true},
		"markup":                    {attrs: `{"body":["<img alt=\"Blue mug\">"]}`, want: 2, wantGuess: true},
		"plain texts":               {attrs: `{"title":"Heat"}`, want: 3},
		"entities":                  {attrs: `{"body":"caf&eacute;"}`, want: 3},
		"a link in a title":         {attrs: `{"title":"www.example.com"}`, want: 3},
		"a link that is not found":  {settings: `"search":{"fields":{"title":3}},`, attrs: link, want: 3},
		"the setting of analysis 3": {settings: `"search":{"links":true},`, attrs: link, want: 3},
	} {
		export := strings.NewReplacer(
			`"version":1,`, `"version":1,`+tc.header, `"schema":{`, `"schema":{`+tc.settings, `{"title":"Heat"}`, tc.attrs,
		).Replace(exportV1)
		in, _, err := ReadExport(t.Context(), strings.NewReader(export))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		got, isGuess, err := in.analysis(t.Context(), "films")
		if err != nil || got != tc.want || isGuess != tc.wantGuess {
			t.Errorf("%s: analysis %d, guessed: %t, %v; want %d, %t", name, got, isGuess, err, tc.want, tc.wantGuess)
		}
	}
}

func TestCheckSupported_NamesTheCauseAndTheRemedy(t *testing.T) {
	t.Parallel()
	for cause, search := range map[string]api.SearchSettings{
		"merchandising rules": {Rules: map[string]api.Rule{"sale": {}}},
		"synonym groups":      {SynonymGroups: [][]string{{"couch", "sofa"}}},
	} {
		schema := api.Schema{Search: &search}
		if err := checkSupported("shop", schema, true); err != nil {
			t.Errorf("an upgraded target is refused: %v", err)
		}

		err := checkSupported("shop", schema, false)
		if text := fmt.Sprint(err); !strings.Contains(text, cause) || !strings.Contains(text, "finalize the upgrade") {
			t.Errorf("%s: got %v", cause, err)
		}
	}

	if err := checkSupported("shop", api.Schema{}, false); err != nil {
		t.Errorf("the default settings are refused: %v", err)
	}
}
