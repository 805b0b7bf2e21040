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

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/text"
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

func TestMatching_FindsWhatReadersType(t *testing.T) {
	cases := map[string][]string{ // a title, and the texts that find it
		"Spider-Man":        {"spiderman", "spider man", "spider-man", "spiderm", "spiderman spider"},
		"Batman":            {"bat man", "bat-man"},
		"Star Wars":         {"starwars", "starwa"},
		"L'Aurel":           {"laurel", "l’aurel", "aurel"},
		"Dont Look":         {"don't look", "donʼt look"},
		"Filter KT-204-DRE": {"KT204DRE", "kt 204 dre", "kt204 dre", "kt204d"},
		"Pump XB77Z":        {"xb-77-z", "xb 77 z"},
		"Zphone 15":         {"zphone15"},
		"S.W.A.T.":          {"swat"},
		"10,000 BC":         {"10000 bc"},
		"Résumés":           {"resumes", "résumés", "re\u0301sume\u0301s"},
		"ภาษาไทยง่ายนิดเดียว": {"ไทย", "ง่าย", "เดียว"},
		"ພາສາລາວ":              {"ລາວ"},
		"ភាសាខ្មែរ":            {"ខ្មែរ"},
		"မြန်မာဘာသာစကား":       {"စကား", "မြန်မာ"},
		"我的猫很可爱":               {"猫", "可爱", "爱"},
		"ゴジラの逆襲":               {"ゴジラ", "ごじら", "ｺﾞｼﾞﾗ", "襲"},
		"기생충을 보다":              {"기생충", "기새", "기생충을보다", "\u1100\u1175\u1109\u1162\u11bc"},
		"الْمَدْرَسَة أَحْمَد": {"المدرسة احمد", "مدرسه", "أحمد"},
		"שָׁלוֹם":              {"שלום"},
		"İSTANBUL ILIK":        {"istanbul ılık", "ıstanbul ilik"},
		"ＳＯＮＹ　９９":              {"sony 99", "sony ٩٩"},
		"Learning C#":          {"c#", "learning Ｃ＃"},
		"Learning C++":         {"c++"},

		`{"plot":"a lunar base"}`: {"lunarbase"},
		`{"by":{"name":"Quillfeather"},"in":[{"c":"crimson"},[["teal"]]]}`: {"quillfeather", "crimson", "teal"},
	}
	titles := []string{"Stargate", "Learning C", "Calendar 2024", "Model 7.5"}
	for title := range cases {
		titles = append(titles, title)
	}
	g := titled(t, entity.DefaultSearch(), titles...)
	for title, texts := range cases {
		for _, words := range texts {
			if got := withAllWords(g, titles, words); !slices.Equal(got, []string{title}) {
				t.Errorf("%q finds %q, want %q", words, got, title)
			}
		}
	}
	if got := withAllWords(g, titles, "c learning"); !slices.Equal(got, []string{"Learning C"}) {
		t.Errorf("c learning finds %q", got)
	}
	for _, words := range []string{"???", "🎸", "2025", "75", "xb78z", "犬"} {
		if got := g.search(query.SearchRequest{Text: words, Limit: 10}); got.Matches != 0 || len(got.Hits) != 0 {
			t.Errorf("%q has %d matches and the hits %q", words, got.Matches, ids(got))
		}
	}
	got := g.search(query.SearchRequest{Text: "spiderman", Limit: 1, Explain: true, Highlight: []string{"title"}}).Hits[0]
	if marks := got.Highlights["title"]; got.Explanation.Words[0].Term != "spider-man" || len(marks) != 1 || marks[0].Start != 0 || marks[0].End != 10 {
		t.Errorf("explanation %+v, highlights %+v", got.Explanation, marks)
	}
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

func TestMatching_WeighsNestedFields(t *testing.T) {
	titles := []string{`{"a":{"b":"x","c":"y"}}`, `{"a":{"b":"y","c":"x"}}`, `{"d":{"e":"z","f":"w"}}`}
	settings := entity.DefaultSearch()
	settings.Fields = []entity.SearchField{{Name: "a", Weight: 1}, {Name: "a.c", Weight: 5}, {Name: "d.e", Weight: 1}}
	g := titled(t, settings, titles...)
	for words, want := range map[string][]string{"x": {"1", "0"}, "y": {"0", "1"}, "z": {"2"}, "w": nil} {
		if got := ids(g.search(query.SearchRequest{Text: words, Limit: 9})); !slices.Equal(got, want) {
			t.Errorf("%q finds %q, want %q", words, got, want)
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
