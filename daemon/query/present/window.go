package present

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"unicode"
)

// merit rates the window of a snippet by the distinct parts of the query that it contains. The fields are in order of
// importance, and a window without key words has no merit.
type merit struct{ phrases, keyWords, stopWords int }

func (m merit) exceeds(other merit) bool {
	return cmp.Or(cmp.Compare(m.phrases, other.phrases), cmp.Compare(m.keyWords, other.keyWords), cmp.Compare(m.stopWords, other.stopWords)) > 0
}

// highestMerit returns the merit of a window that contains the whole query.
func (h *highlighter) highestMerit() merit {
	return merit{phrases: len(h.phrases), keyWords: h.keyWords.len(), stopWords: (h.words &^ h.keyWords).len()}
}

// span is an occurrence of query words or of a phrase, in units of segments.
type span struct {
	first, last int
	words       wordSet
	phrases     wordSet // has bit i set for highlighter.phrases[i]
}

// bestWindow returns the first segment and the merit of the earliest best window of size segments. The window is
// centered on its phrases and key words, and starts the text if there are none. places are the matches in text.
func (h *highlighter) bestWindow(text string, segments [][2]int, places []place, size int) (first int, best merit) {
	spans, stopWords := h.spansOf(text, segments, places, size)

	// A window can only improve on its predecessor if a span ends in its last segment. It then contains each word and
	// phrase whose latest span begins within it.
	var words, phrases latestSpans
	for i, s := range spans {
		words.add(s.words, s.first)
		phrases.add(s.phrases, s.first)
		if i+1 < len(spans) && spans[i+1].last == s.last {
			continue
		}

		var m merit
		begin, from := s.last-size+1, s.last
		m.phrases, from = phrases.since(begin, from)
		m.keyWords, from = words.since(begin, from)

		margin := (from - begin) / 2
		centered := max(min(from-margin, len(segments)-size), 0)
		m.stopWords = stopWords.countIn(centered, centered+size)
		if m.exceeds(best) {
			first, best = centered, m
		}
	}
	return first, best
}

// spansOf returns the occurrences of key words and phrases, ordered by their ends, and those of stop words. One that is
// longer than size segments is shortened to that, so it counts for the window that begins with it.
func (h *highlighter) spansOf(text string, segments [][2]int, places []place, size int) (spans []span, stopWords occurrences) {
	segmentAt := func(offset int) int {
		return sort.Search(len(segments), func(i int) bool { return segments[i][1] > offset })
	}
	spanAt := func(start, end int) span {
		first := segmentAt(start)
		return span{first: first, last: min(segmentAt(end-1), first+size-1)}
	}

	slices.SortFunc(places, func(a, b place) int { return cmp.Compare(a.start, b.start) })
	stopWords = occurrences{}
	for _, p := range places {
		s := spanAt(p.start, p.end)
		s.words = p.words & h.keyWords
		if s.words != 0 {
			spans = append(spans, s)
		}
		for word := range (p.words &^ h.keyWords).all {
			stopWords[word] = append(stopWords[word], s.first)
		}
	}

	for i, phrase := range h.phrases {
		for _, found := range findPhrase(text, places, phrase) {
			s := spanAt(found[0], found[1])
			s.phrases = 1 << i
			spans = append(spans, s)
		}
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.last, b.last) })
	return spans, stopWords
}

// findPhrase returns the byte ranges in which the words of phrase follow each other. places must be ordered by their starts.
func findPhrase(text string, places []place, phrase []wordSet) (found [][2]int) {
	for i, p := range places {
		if p.words&phrase[0] == 0 {
			continue
		}

		last, missing := p, phrase[1:]
		for _, next := range places[i+1:] {
			// Places overlap in scripts without spaces.
			between := text[last.end:max(last.end, next.start)]
			if len(missing) == 0 || strings.ContainsFunc(between, isWordCharacter) {
				break
			}
			if next.start > last.start && next.words&missing[0] != 0 {
				last, missing = next, missing[1:]
			}
		}
		if len(missing) == 0 {
			found = append(found, [2]int{p.start, last.end})
		}
	}
	return found
}

func isWordCharacter(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// latestSpans remembers where the latest span of each word, or of each phrase, begins.
type latestSpans struct {
	seen  wordSet
	first [64]int
}

func (l *latestSpans) add(set wordSet, first int) {
	l.seen |= set
	for i := range set.all {
		l.first[i] = max(l.first[i], first)
	}
}

// since counts the latest spans that begin at or after the segment begin. earliest is the lowest of their first segments
// and from.
func (l *latestSpans) since(begin, from int) (count, earliest int) {
	for i := range l.seen.all {
		if l.first[i] >= begin {
			count++
			from = min(from, l.first[i])
		}
	}
	return count, from
}

// occurrences lists the ascending segments in which each word occurs.
type occurrences map[int][]int

// countIn returns the number of distinct words in the segments from begin up to end.
func (o occurrences) countIn(begin, end int) (count int) {
	for _, segments := range o {
		if i, _ := slices.BinarySearch(segments, begin); i < len(segments) && segments[i] < end {
			count++
		}
	}
	return count
}
