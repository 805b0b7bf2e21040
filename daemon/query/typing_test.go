package query_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
)

// compounds are words that people write together or apart, each in its parts. Some begin like others, and the stems of some are shorter
// than what is typed on the way to them.
var compounds = [][]string{
	{"blue", "tooth"}, {"blue", "tool"}, {"head", "phones"}, {"every", "thing"}, {"star", "wars"}, {"star", "gazing"}, {"on", "line"},
	{"log", "in"}, {"wi", "fi"}, {"café", "crème"}, {"mother", "in", "law"}, {"u", "s", "b"},
	{"kt", "204", "dre"}, {"xb", "77", "z"}, {"12", "v"}, {"2", "x", "4", "x", "8"}, {"ab", "cd", "ef", "7"}, {"10", "000"},
	{"l", "aurel"}, {"o", "sullivan"}, {"women", "s"}, {"rock", "n", "roll"},
}

// spelling draws a way to write a compound.
func spelling(t *rapid.T, parts []string) string {
	separators := []string{"", " ", "-", "'"}
	if parts[0] == "10" {
		separators = []string{"", ","}
	}
	return strings.Join(parts, rapid.SampledFrom(separators).Draw(t, "separator"))
}

// drawTyping returns a group with items that have compounds in their titles or their descriptions, and some texts that a user types.
func drawTyping(t *rapid.T) (g *group, texts []string) {
	g = newGroup(t, false)
	t.Cleanup(g.close)
	g.add(command.EncodeFeature(ident.CapFinding | rapid.SampledFrom([]ident.Capabilities{ident.CapTitles, 0}).Draw(t, "titles")))

	chosen := rapid.SliceOfN(rapid.SampledFrom(compounds), 2, 5).Draw(t, "compounds")
	for i := range 8 {
		parts := rapid.SampledFrom(chosen).Draw(t, "compound")
		written := rapid.SampledFrom([]string{spelling(t, parts), spelling(t, parts), parts[0], parts[len(parts)-1]}).Draw(t, "written")
		layout := rapid.SampledFrom([]string{`{"title":"Zinc %s kit"}`, `{"about":"Zinc %s kit","title":"Quiz"}`}).Draw(t, "layout")
		g.write(command.Item{ID: fmt.Sprint("item", i), Attrs: fmt.Appendf(nil, layout, written)})
	}
	g.index(256)

	for _, parts := range chosen {
		layout := rapid.SampledFrom([]string{"%s", "zinc %s", "%s kit"}).Draw(t, "context")
		texts = append(texts, fmt.Sprintf(layout, spelling(t, parts)))
	}
	return g, texts
}

// keystrokes returns the beginnings of a text that end within a word or directly after it.
func keystrokes(text string) (all []string) {
	for at := range text + " " {
		if at > 0 && text[at-1] != ' ' {
			all = append(all, text[:at])
		}
	}
	return all
}

func typedRequest(text string) query.SearchRequest {
	r := query.SearchRequest{Limit: 100}
	r.SetInput(text)
	return r
}

func TestTyping_NoKeystrokeLosesAnItemThatTheWholeTextFinds(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		g, texts := drawTyping(t)
		for _, text := range texts {
			// Neither a correction nor the word after a small one can be foreseen.
			whole := typedRequest(text)
			whole.NoTypos, whole.AllWords = true, true
			found := g.search(whole).Hits

			for _, typed := range keystrokes(text) {
				got := g.search(typedRequest(typed)).Hits
				for _, want := range found {
					if !slices.ContainsFunc(got, func(h query.Hit) bool { return h.ID == want.ID && h.Full }) {
						t.Fatalf("%s matches %q, but not %q", want.Attrs, text, typed)
					}
				}
			}
		}
	})
}
