package interpret

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// smallWords lists each language's stop words. They are indexed, scored and highlighted like any other word,
// but do not affect which items match as long as the query has another word.
//
// IDF cannot identify them. In a clothing shop, about as many items contain "for" as "men", yet a search for
// "jacket for men" must ignore one and require the other. The difference is grammatical, so the lists contain
// the articles, prepositions and conjunctions that merely connect other words. Words that change the meaning,
// such as "without", are not included. Accented and unaccented spellings are listed explicitly, because
// "thé" is not "the".
var smallWords = map[string][]string{
	"arabic":     strings.Fields("أو او إلى الى على عن في مع من و"),
	"danish":     strings.Fields("af at de den det eller en er et for fra i med og om pa på som til"),
	"dutch":      strings.Fields("aan bij de een en het in is met naar of om op te uit van voor"),
	"english":    strings.Fields("a about an and are as at by for from in into is my of on or our that the this to with your"),
	"finnish":    strings.Fields("ja kanssa on seka sekä tai varten"),
	"french":     strings.Fields("a à au aux avec d dans de des du en et l la le les ou par pour sur un une"),
	"german":     strings.Fields("am an auf aus bei das dem den der des die ein eine einem einen einer fuer fur für im in mit oder und vom von zu zum zur"),
	"hungarian":  strings.Fields("a az egy es és vagy"),
	"irish":      strings.Fields("ag agus an ar de do i le na no nó"),
	"italian":    strings.Fields("a al alla con d da dal dei del dell della delle di e gli i il in l la le lo nel o per su un una uno"),
	"norwegian":  strings.Fields("av de den det ei eller en er et for fra i med og om pa på som til"),
	"portuguese": strings.Fields("a à ao as às com da das de do dos e em na no o os ou para por um uma"),
	"romanian":   strings.Fields("cu de din in în la o pe pentru sau si și şi un"),
	"russian":    strings.Fields("в во для и из или к на о об от по с со у"),
	"spanish":    strings.Fields("a al con de del el en la las los o para por un una y"),
	"swedish":    strings.Fields("ar är av de den det eller en ett for för fran från i med och om pa på som till"),
	"turkish":    strings.Fields("bir icin için ile ve veya"),
}

// isStopWord reports whether a lower-case word is in the stop word list of the collection's language.
func (l Lexer) isStopWord(word string) bool {
	return slices.Contains(smallWords[l.schema.Searched().Language], word)
}

// markSmall marks the stop words in words, unless all of them are stop words.
func (l Lexer) markSmall(words []typedWord) {
	language, others := l.schema.Searched().Language, 0
	hasLowerCase := slices.ContainsFunc(words, func(w typedWord) bool { return strings.ContainsFunc(w.word, unicode.IsLower) })
	for i := range words {
		w := &words[i]
		lower := strings.ToLower(w.word)

		// Such a word can also name a kind of thing, as in "OR gate", "vitamin a" and "usb a cable".
		isAtEdge, letters := i == 0 || i == len(words)-1, utf8.RuneCountInString(w.word)
		isStressed := isAtEdge && hasLowerCase && letters > 1 && w.word == strings.ToUpper(w.word)
		followsNoun := language == "english" && i > 0 && !words[i-1].small
		isLetter := (len(w.word) == 1 || letters == 1 && language == "russian") && (i == len(words)-1 || followsNoun)

		w.small = w.standsAlone && !isStressed && !isLetter && l.isStopWord(lower)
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

// countingWords returns the number of query words that are not stop words.
func (e *expander) countingWords() (n int) {
	for _, w := range e.words {
		if !w.small {
			n++
		}
	}
	return n
}
