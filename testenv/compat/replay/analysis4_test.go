package replay

import (
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// textsOfAnalysis4 has cases on both sides of each rule that analysis 4 has added.
var textsOfAnalysis4 = []string{
	"Paste the `<script>` tag before `</body>`. Check the firewall", "Add a <style> block <!-- open", "<script>hidden()</script>shown",
	"```html\n<div id=\"widget\">https://example.com</div>\n```\n<b>after</b>", "Try:\n\n    <form action=\"x\">\n\n<form action=\"y\">",
	"List<String> <your-token> <me@example.org> a<b and c>d</b>", "[guide](../guide.md) handlers[i](event) src/index.html",
	"2023-11-05T09:15:00Z", "Mon, 15 Jan 2024", "1984", "2010-11", "NullPointerException XMLHttpRequest iPhone aB3dEfG9hK",
	"+1 (415) 555-2671", "978 0 306 40615 7", "0-8044-2957-X", "3.1415926 1/2 3/4", "Аналитика новых данных, ёлки", "KITAPLARI gözlükler",
}

// wordsOfAnalysis4 moves collections to analysis 4, and gives them the settings that came with it.
func (s *script) wordsOfAnalysis4() {
	s.write("room for a collection", command.DeleteCollection{Name: "shop"})
	s.write("a collection that begins with analysis 4", command.Collection{Name: "shop", Schema: films()})

	russian := filmsWith(func(x *entity.Schema) {
		x.NameAnalysis(text.Version4)
		x.Search = &entity.Search{Language: "russian"}
		x.Plain = true
	})
	s.write("a move to analysis 4", command.Collection{Name: "plain", Schema: russian}, command.Collection{Name: "parts", Schema: russian, Sharded: true})
	s.index("the walks of analysis 4")
	s.indexTexts("analysis 4 of its texts", textsOfAnalysis4)

	turkish := filmsWith(func(x *entity.Schema) { x.Search = &entity.Search{Language: "turkish"} })
	s.write("another language in analysis 4", command.Collection{Name: "shop", Schema: turkish})
	s.index("the walk of that language")
}
