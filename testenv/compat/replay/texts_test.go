package replay

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// textsOfAnalysis3 has texts for each rule that analysis 3 has added, with cases on both sides of the rule.
var textsOfAnalysis3 = []struct {
	rule  string
	texts []string
}{
	{"tags", []string{
		`<p class="lead">Warm <b>wool</b></p>`, `<B>Tee</B>shirt`, `one<br>two<br/>three`, `List<String> a<b c>d`, `The <table> Element`,
		`Understanding <div> and </div>`, `<img alt="a > b" src='x.png'>after`, `<a href=x`, `<script>var hidden</script>shown`,
		`<style>p{color:red}`, `<!DOCTYPE html><?xml version="1.0"?>text`, `<![CDATA[inner]]>outer`, `<o:p>office</o:p>`,
	}},
	{"comments", []string{
		`before<!-- hidden -->after`, `open <!-- never closed`, `<!--<!--<!-- three`, `<!-->short<!--->shorter`, `a<!-- x --!>b -->c`,
		`<p>one</p><!-- open <b>two</b>`, `<!-- first --> kept <!-- second`, `stray --> arrow <!- dash`,
	}},
	{"entities", []string{
		`caf&eacute; &bull; AT&amp;T`, `&#82;ed &#x42;lue &#0; &#x110000;`, `fish &chips; &nbsp more&nbsp;room`, `&lt;p&gt;Escaped&lt;/p&gt;`,
		`&amp;lt;b&amp;gt;twice`, `1 &lt; 2`,
	}},
	{"links", []string{
		`See https://example.com/care?x=1#top now`, `www.example.com.Durable nylon`, `[guide](docs/guide.md) and ![cat](cat.png "Tabby")`,
		`/products/red-shoe`, `img/1.jpg beach.jpg`, `help@example.com example.com`, `(ftp://files.example/a_(b))`, `either/or 1/2`,
		`https://example.com`, `<https://example.com/auto>`, `mailto:ann@example.com //cdn.example/x.js`,
	}},
	{"possessives and titles", []string{
		`Baker's Apron`, `WOMEN’S boys' it's`, `O'Dell's 's`, `Spider-Man -XL`, `!!!`, `Résumé 2×4×8 C++`, `千と千尋 기생충 ภาษาไทย`,
		strings.Repeat("long title ", 40),
	}},
}

// wordsOfAnalysis3 indexes texts in each place that analysis 3 tells apart, so that the recorded states have their terms. The collection
// shop has the default settings, and plain searches links.
func (s *script) wordsOfAnalysis3() {
	// The log has reached the limit of collections.
	s.write("room for more collections",
		command.DeleteCollection{Name: "danish"}, command.DeleteCollection{Name: "dutch"}, command.DeleteCollection{Name: "finnish"})
	s.write("a collection for analysis 3", command.Collection{Name: "shop", Schema: films()})

	var all []string
	for _, group := range textsOfAnalysis3 {
		s.indexTexts("analysis 3 of "+group.rule, group.texts)
		all = append(all, group.texts...)
	}

	// The rules meet where one text is cut off and another begins.
	random := rand.New(rand.NewPCG(3, 0))
	anyPiece := func() string {
		letters := []rune(all[random.IntN(len(all))])
		return string(letters[:1+random.IntN(min(len(letters), 50))])
	}
	var spliced []string
	for range 60 {
		spliced = append(spliced, anyPiece()+anyPiece()+anyPiece())
	}
	s.indexTexts("analysis 3 of spliced texts", spliced)
}

func (s *script) indexTexts(name string, texts []string) {
	var records []command.Record
	for i, text := range texts {
		quoted := entity.AppendString(nil, []byte(text))
		add := func(collection, place, format string) {
			id := fmt.Sprint(place, i)
			records = append(records, command.Item{Collection: collection, ID: id, Attrs: fmt.Appendf(nil, format, quoted)})
		}

		add("shop", "title", `{"title":%s}`)
		add("shop", "body", `{"body":%s,"title":"x"}`)
		add("shop", "label", `{"label":%s}`)
		add("plain", "body", `{"body":%s,"title":"x"}`)
	}

	s.write(name, records...)
	s.index("index for " + name)
}

// A refused record would leave no terms in the recorded states.
func TestLog_IndexesTheTextsOfEachAnalysis(t *testing.T) {
	t.Parallel()
	for step, refusals := range playedLog(t).Refusals {
		isAboutAnalysis := strings.Contains(step, "analysis 3") || strings.HasPrefix(step, "analyses ") || strings.HasPrefix(step, "prose ")
		if isAboutAnalysis && len(refusals) > 0 {
			t.Errorf("%s: %v", step, refusals[0])
		}
	}
}
