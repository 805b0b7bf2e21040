package interpret

import (
	"slices"
	"strings"
)

// A small word is indexed, scored and highlighted like any other. It only does not decide which items match, as long as the text has
// another word.
//
// Rarity weighs all other words, but it cannot find these. In a shop for clothes, about as many items have "for" as have "men", and a
// search for "jacket for men" must ignore the one and insist on the other. What tells them apart is grammar, so this file lists the
// articles, prepositions and conjunctions that only connect the words around them. Those that change the meaning, such as "without",
// are not among them.
var smallWords = map[string][]string{
	"danish":     strings.Fields("af at de den det eller en er et for fra i med og om pa som til"),
	"dutch":      strings.Fields("aan bij de een en het in is met naar of om op te uit van voor"),
	"english":    strings.Fields("a about an and are as at by for from in into is my of on or our that the this to with your"),
	"finnish":    strings.Fields("ja kanssa on seka tai varten"),
	"french":     strings.Fields("a au aux avec d dans de des du en et l la le les ou par pour sur un une"),
	"german":     strings.Fields("am an auf aus bei das dem den der des die ein eine einem einen einer fuer fur im in mit oder und vom von zu zum zur"),
	"italian":    strings.Fields("a al alla con d da dal dei del dell della delle di e gli i il in l la le lo nel o per su un una uno"),
	"norwegian":  strings.Fields("av de den det ei eller en er et for fra i med og om pa som til"),
	"portuguese": strings.Fields("a ao as com da das de do dos e em na no o os ou para por um uma"),
	"spanish":    strings.Fields("a al con de del el en la las los o para por un una y"),
	"swedish":    strings.Fields("ar av de den det eller en ett for fran i med och om pa som till"),
}

// markSmall marks the small words of a text in a language, unless it has no others.
func (l Lexer) markSmall(words []typedWord) {
	listed, others := smallWords[l.schema.Searched().Language], 0
	for i := range words {
		w := &words[i]
		namesKind := len(w.word) == 1 && i == len(words)-1 // as in "vitamin a"
		w.small = w.standsAlone && !namesKind && slices.Contains(listed, l.analyzer.Fold(w.word))
		if !w.small {
			others++
		}
	}

	if others == 0 {
		for i := range words {
			words[i].small = false
		}
	}
}

// countingWords returns how many words of the text are not small.
func (e *expander) countingWords() (n int) {
	for _, w := range e.words {
		if !w.small {
			n++
		}
	}
	return n
}
