package text

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

const (
	// formMark is the prefix that distinguishes a Form from all other analyzer terms.
	formMark = '='
	// MaxJoined is the maximum number of words that are joined into one term.
	MaxJoined = 6
	// nameWords is the number of leading words in a name that are joined with their neighbours even across
	// spaces.
	nameWords = 16
	// emphasis is Markdown's bold marker, which may appear inside a word, as in "**W**ool".
	emphasis = "**"
)

// Form is an additional term in version 2: either a word's surface form, if it differs from the stem, or
// several joined words. Forms do not count towards the document length.
//
//	| "=" | text | ":" | kind | "0" + Covered |
//
// The kind is "j" for joined words. Otherwise it is "w" or, since version 3, a result of accentsOf.
type Form struct {
	Text   []byte // folded
	Joined bool
	// Covered is the length of the prefix that Text shares with one of the item's ordinary terms. Prefixes
	// that short match without the Form.
	Covered int
}

// FormPrefix returns the term prefix for all Forms whose text starts with folded.
func FormPrefix(folded string) string { return string(formMark) + folded }

// JoinedPrefix returns the term prefix for all joined Forms whose text is folded.
func JoinedPrefix(folded string) string { return FormPrefix(folded) + ":j" }

// JoinedTerm returns the Form term that joins the folded words first and second.
func JoinedTerm(first, second string) string {
	term, _ := Word(Form{Text: []byte(first + second), Covered: len(first)}.appendTerm(nil, 'j'))
	return string(term)
}

// ParseForm parses an analyzer term as a Form, which aliases term. It returns false for an ordinary word
// term.
func ParseForm(term []byte) (Form, bool) {
	n := len(term)
	if n < 5 || term[0] != formMark {
		return Form{}, false
	}
	return Form{Text: term[1 : n-3], Joined: term[n-2] == 'j', Covered: int(term[n-1] - '0')}, true
}

// IsForm reports whether the index term is a Form.
func IsForm(term []byte) bool { return len(term) > 1 && term[0] == kindWord && term[1] == formMark }

// Initial returns an index term or term prefix up to the first letter of its word or Form, or nil if it has
// no such letter.
func Initial(term []byte) []byte {
	marks := 1
	if IsForm(term) {
		marks++
	}
	if len(term) <= marks || term[0] != kindWord || !utf8.FullRune(term[marks:]) {
		return nil
	}
	_, letter := utf8.DecodeRune(term[marks:])
	return term[:marks+letter]
}

func (f Form) appendTerm(b []byte, kind byte) []byte {
	return append(append(append(b, kindWord, formMark), f.Text...), ':', kind, '0'+byte(f.Covered))
}

// addBeside is like add, but the term does not count towards the document length.
func (d *Document) addBeside(texts []byte, count int) {
	d.add(texts, count)
	d.length -= uint64(count)
}

// addText2 implements AddText for version 2 and later. A string with a weight above 1 is treated as a name,
// which users may type without spaces.
func (d *Document) addText2(a *Analyzer, s string, weight int) {
	var (
		before   token
		previous []byte // the previous word, folded
		plain    []byte
		chain    []byte // the current run of connected words, folded
		parts    int    // number of words in chain
		first    int    // length of the first word in chain
		count    int
	)
	endChain := func() {
		if parts > 2 && parts <= MaxJoined { // A chain of two has already been added as a pair.
			d.addJoined(chain, first, weight)
		}
		chain, parts = chain[:0], 0
	}
	for t := range tokens(s) {
		word, gap := s[t.start:t.end], s[before.end:t.start]
		count++
		if t.unspaced {
			d.addUnspaced(a, word, weight)
			if before.unspaced && gap == " " { // Spacing is inconsistent in Korean and Thai, so index the bigram across the space too.
				left := s[before.start:before.end]
				at := characters(left)
				d.addBeside(AppendWordTerm(d.texts, a.stemmed(left[at[len(at)-2]:]+word[:characters(word)[1]])), weight)
			}
			before, previous = t, previous[:0]
			continue
		}
		plain = appendPlain(plain[:0], word)
		if !a.Omits(s, t.start, t.end) {
			d.addWord(a, word, plain, weight)
		}
		if a.mayHavePairs(word) {
			d.addPairs(a, word, plain, weight)
		}
		connected := gap != " " && (connects(gap) || a.version >= Version4 && gap == emphasis)
		joins := connected || weight > 1 && count <= nameWords && len(gap) <= 3
		if len(previous) == 0 || len(plain) == 0 {
			connected, joins = false, false
		} else if isDigit(previous[len(previous)-1]) && isDigit(plain[0]) { // 2.5 is not 25, but 1,000 is 1000
			connected = gap == "-" || gap == "," && len(plain) == 3
			joins = connected
		}
		if joins {
			d.addJoined(append(previous, plain...), len(previous), weight)
		}
		if !connected {
			endChain()
			first = len(plain)
		}
		chain, parts = append(chain, plain...), parts+1
		before, previous, plain = t, plain, previous
	}
	endChain()
	d.addNumbers(a, s, weight)
}

// addWord adds the terms for word, whose folded form is plain.
func (d *Document) addWord(a *Analyzer, word string, plain []byte, weight int) {
	term := a.stemmed(word)
	if len(term) == 0 {
		return
	}
	d.add(AppendWordTerm(d.texts, term), weight)
	if d.inName || !bytes.HasPrefix(term, plain) {
		if spelled := a.appendSpelling(d.texts, word, plain, d.inName); len(spelled) > len(d.texts) {
			d.addBeside(spelled, weight)
		}
	}
	if variant := a.Variant(word); variant != "" {
		d.addBeside(AppendWordTerm(d.texts, variant), weight)
	}
}

// addJoined adds a joined Form. first is the length of its first word in bytes.
func (d *Document) addJoined(joined []byte, first, weight int) {
	if len(joined) <= maxWordBytes {
		d.addBeside(Form{Text: joined, Covered: first}.appendTerm(d.texts, 'j'), weight)
	}
}

// addUnspaced adds the bigrams of run, and also its single characters, which can be words too.
func (d *Document) addUnspaced(a *Analyzer, run string, weight int) {
	at := characters(run)
	if len(at) == 2 {
		d.add(AppendWordTerm(d.texts, a.stemmed(run)), weight)
		return
	}
	for i := range len(at) - 1 {
		d.addBeside(AppendWordTerm(d.texts, a.stemmed(run[at[i]:at[i+1]])), weight)
		if i+2 < len(at) {
			d.add(AppendWordTerm(d.texts, a.stemmed(run[at[i]:at[i+2]])), weight)
		}
	}
}

// Find returns the byte ranges in s that produce term in version 2, possibly with duplicates. term may be a
// word's term, its Variant, a Form, or a single character in a script without spaces.
func (a *Analyzer) Find(s, term string) (places [][2]int) {
	form, isForm := ParseForm([]byte(term))
	var starts []int // offsets of the most recent words
	var plains []string
	for t := range tokens(s) {
		word := s[t.start:t.end]
		switch {
		case t.unspaced:
			at := characters(word)
			for i := range len(at) - 1 {
				for _, end := range at[i+1 : min(i+3, len(at))] {
					if string(a.stemmed(word[at[i]:end])) == term {
						places = append(places, [2]int{t.start + at[i], t.start + end})
					}
				}
			}
			starts, plains = nil, nil
		case isForm:
			starts, plains = append(starts, t.start), append(plains, a.Fold(word))
			rest := string(form.Text)
			for i, ok := len(plains)-1, true; ok && i >= 0 && i >= len(plains)-MaxJoined; i-- {
				rest, ok = strings.CutSuffix(rest, plains[i])
				if ok && rest == "" {
					places = append(places, [2]int{starts[i], t.end})
					break
				}
			}
		case string(a.stemmed(word)) == term || a.Variant(word) == term:
			places = append(places, [2]int{t.start, t.end})
		}
	}
	return places
}
