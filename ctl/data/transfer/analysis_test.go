package transfer

import (
	"strings"
	"testing"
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
