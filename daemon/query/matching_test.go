package query_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
)

// titled returns a group in version 2 of the analysis, with an item for each title, whose id is its place.
func titled(t *testing.T, settings entity.Search, titles ...string) *group {
	g := newGroup(t, false)
	t.Cleanup(g.close)
	g.add(command.EncodeFeature(ident.CapFinding))
	schema := entity.DefaultCollection().Schema
	schema.Search = &settings
	g.write(command.Collection{Name: "default", Schema: schema})
	putTitles(g, titles)
	return g
}

// putTitles writes items with titles; a title in braces is all attributes.
func putTitles(g *group, titles []string) {
	for i, title := range titles {
		attrs := []byte(title)
		if title[0] != '{' {
			attrs = append(entity.AppendString([]byte(`{"title":`), title), '}')
		}
		g.write(command.Item{Collection: "default", ID: strconv.Itoa(i), Attrs: attrs})
	}
	g.index(256)
}

// withAllWords returns the titles of the items that have all words, the best one first.
func withAllWords(g *group, titles []string, words string) (found []string) {
	for _, h := range g.search(query.SearchRequest{Text: words, Limit: len(titles)}).Hits {
		if i, err := strconv.Atoi(h.ID); err == nil && h.Full {
			found = append(found, titles[i])
		}
	}
	return found
}

func TestMatching_StemsEachLanguage(t *testing.T) {
	pairs := map[string][][2]string{
		"danish":     {{"undersøgelse", "undersøgelsen"}, {"kærlighed", "kærligheden"}},
		"dutch":      {{"lichamelijk", "lichamelijkheden"}, {"opheffen", "opheffende"}},
		"english":    {{"consolation", "consolations"}, {"knitting", "knits"}},
		"finnish":    {{"edeltäjien", "edeltäjiinsä"}, {"kylässä", "kylästä"}},
		"french":     {{"continué", "continuer"}, {"continuât", "continuation"}, {"maîtresse", "maîtresses"}},
		"german":     {{"häuser", "haus"}, {"kategorie", "kategorien"}},
		"italian":    {{"abbandonerà", "abbandonato"}, {"abbandonò", "abbandonare"}},
		"norwegian":  {{"havnedistriktene", "havnedistriktet"}, {"søknader", "søknaden"}},
		"portuguese": {{"informação", "informações"}, {"químicas", "químicos"}},
		"spanish":    {{"información", "informaciones"}, {"llegaría", "llegaron"}},
		"swedish":    {{"klokheten", "klokaste"}, {"kärleksfullt", "kärleksfull"}},
		"arabic":     {{"المدرسة", "مدرسة"}, {"الكتاب", "بالكتاب"}},
		"hungarian":  {{"könyvekből", "könyvek"}, {"házakban", "házak"}},
		"irish":      {{"mbád", "bád"}, {"gcathair", "cathair"}},
		"romanian":   {{"informații", "informaţiile"}, {"cărțile", "cărți"}},
		"russian":    {{"аналитика", "аналитик"}, {"новый", "новая"}, {"ёлки", "елка"}},
		"tamil":      {{"புத்தகங்கள்", "புத்தகம்"}},
		"turkish":    {{"kitapları", "kitap"}, {"gözlükler", "gözlük"}},
		"none":       {{"Café", "cafe"}},
	}
	for _, language := range text.Languages() {
		if len(pairs[language]) == 0 {
			t.Errorf("%s has no pairs", language)
		}
		for _, pair := range pairs[language] {
			titles := []string{pair[0] + " 1", pair[1] + " 1"}
			g := titled(t, entity.Search{Language: language}, titles...)
			for i, word := range pair { // not as the last word, which is also a beginning
				if got := withAllWords(g, titles, strings.ToUpper(word)+" 1"); len(got) != 2 {
					t.Errorf("%s: %q finds only %q of %q", language, word, got, titles)
				}
				if got := withAllWords(g, titles, text.Fold(word)+" 1"); !slices.Contains(got, titles[i]) {
					t.Errorf("%s: %q is not found without its accents", language, word)
				}
			}
		}
	}
}

// TIDAL_TITLES may name a file of JSON lines with further titles.
func TestMatching_EveryBeginningFindsItsTitle(t *testing.T) {
	titles := []string{"Running Scared", "The Terminator", "Dying Young", "Ocean's Eleven", "Amélie", "Happy Skies", "C++ in 21 Days", "千と千尋の神隠し", "기생충"}
	for i := range 120 { // more words with one beginning than are frequent
		titles = append(titles, fmt.Sprintf("The Sa%c%cing", 'a'+i/26, 'a'+i%26))
	}
	if name := os.Getenv("TIDAL_TITLES"); name != "" {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for lines := bufio.NewScanner(bytes.NewReader(data)); lines.Scan(); {
			var item struct{ Title any }
			if err := json.Unmarshal(lines.Bytes(), &item); err != nil {
				t.Fatal(err)
			}
			titles = append(titles, fmt.Sprint(item.Title))
		}
	}
	g := titled(t, entity.DefaultSearch(), titles...)
	begun := map[string][]string{}
	for _, title := range titles {
		for end := range title + " " {
			for range text.Places(title[:end]) { // it has a word
				begun[title[:end]] = append(begun[title[:end]], title)
				break
			}
		}
	}
	for words, want := range begun {
		var got []string
		for _, limit := range []int{5, len(titles)} {
			got = got[:0]
			for _, h := range g.search(query.SearchRequest{Text: words, Limit: limit}).Hits {
				if i, err := strconv.Atoi(h.ID); err == nil && h.Full {
					got = append(got, titles[i])
				}
			}
			want = slices.DeleteFunc(want, func(title string) bool { return slices.Contains(got, title) })
			if len(want) == 0 {
				break
			}
		}
		if len(want) > 0 {
			t.Errorf("%q does not find %q", words, want)
		}
	}
}

func TestMatching_AnswersWhileItMovesToVersion2(t *testing.T) {
	titles := []string{"Spider-Man", "Résumés", "ภาษาไทย", "기생충", "ゴジラ", "Learning C#", "שָׁלוֹם", "Terminator", `{"by":{"name":"Quill"}}`}
	g := newGroup(t, false)
	defer g.close()
	putTitles(g, titles)
	if got := withAllWords(g, titles, "quill"); got != nil {
		t.Errorf("version 1 finds %q in an object", got)
	}
	g.add(command.EncodeFeature(ident.CapFinding))
	if g.apply(); g.unindexed() != uint64(len(titles)) {
		t.Fatalf("%d items are to be indexed again, want %d", g.unindexed(), len(titles))
	}
	for more := true; more; g.apply() {
		more = g.unindexed() > 0
		for _, title := range titles[:len(titles)-1] {
			if got := withAllWords(g, titles, title); !slices.Equal(got, []string{title}) {
				t.Errorf("with %d items left, %q finds %q", g.unindexed(), title, got)
			}
		}
		g.write(command.Index{Most: 1})
	}
	for _, words := range []string{"quill", "spiderman", "terminato", "ไทย"} {
		if got := withAllWords(g, titles, words); len(got) != 1 {
			t.Errorf("%q finds %q", words, got)
		}
	}
}
