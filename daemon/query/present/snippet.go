package present

import (
	"math/bits"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// SnippetRequest asks for an excerpt of an attribute. Members exchange it as JSON, so its field names must not change.
type SnippetRequest struct {
	Attribute string `json:"Attribute"`
	Words     int    `json:"Words"` // at least 1
}

// firstSnippetBytes is how much of a text is searched at first. Most texts have all query words near their beginning.
const firstSnippetBytes = 512

// excerpt is a window of words in a visible text.
type excerpt struct {
	visible    string
	start, end int // byte offsets, which are equal if the text has no words
	merit      merit
	places     []place // in visible, including all within the window
}

// ranges returns the parts of the places that are within the window, relative to its start.
func (e excerpt) ranges() (all [][2]int) {
	for _, p := range e.places {
		if start, end := max(p.start, e.start), min(p.end, e.end); start < end {
			all = append(all, [2]int{start - e.start, end - e.start})
		}
	}
	return all
}

// addSnippets adds the requested snippets to hit.
func (h *highlighter) addSnippets(hit *Hit, requests []SnippetRequest) error {
	for _, r := range requests {
		if err := h.corpus.View.Err(); err != nil {
			return err
		}
		snippet, found := h.snippetOf(hit.Attrs, r)
		if !found {
			continue
		}

		if hit.Snippets == nil {
			hit.Snippets = map[string]api.Snippet{}
		}
		hit.Snippets[r.Attribute] = snippet
		if err := h.corpus.View.Turn().Hold(SnippetBytes(snippet)); err != nil {
			return err
		}
	}
	return nil
}

// SnippetBytes returns the approximate size of s.
func SnippetBytes(s api.Snippet) int { return resultBytes + len(s.Text) + PlaceBytes*len(s.Highlights) }

// snippetOf returns the best excerpt of any string in the requested attribute, or false if none has any words.
func (h *highlighter) snippetOf(attrs []byte, r SnippetRequest) (_ api.Snippet, found bool) {
	var best excerpt
	var bestElement int
	for element, v := range elementsAt(attrs, r.Attribute) {
		part, isText, _ := entity.Value(v)
		if !isText {
			continue
		}

		visible, searched := h.corpus.Schema.Readable(r.Attribute, entity.Unescaped(part))
		e := h.excerptOf(visible, searched, r.Words)
		if e.start < e.end && (!found || e.merit.exceeds(best.merit)) {
			best = e
			bestElement = element
			found = true
		}
		if found && best.merit == h.highestMerit() {
			break
		}
	}
	if !found {
		return api.Snippet{}, false
	}

	shown := strings.Clone(best.visible[best.start:best.end])
	return api.Snippet{
		Text:       shown,
		Highlights: appendHighlights([]api.Highlight{}, shown, bestElement, best.ranges()),
		CutBefore:  strings.TrimSpace(best.visible[:best.start]) != "",
		CutAfter:   strings.TrimSpace(best.visible[best.end:]) != "",
	}, true
}

// excerptOf returns the window of the given number of words in visible that has the highest merit. It searches ever
// longer prefixes of the text, until a window cannot be beaten. See entity.Collection.Readable for searched.
func (h *highlighter) excerptOf(visible, searched string, words int) excerpt {
	const growth = 4

	var segments [][2]int
	for length := firstSnippetBytes; ; length *= growth {
		isWhole := true
		segments = segments[:0]
		for start, end := range text.Segments(visible) {
			if start >= length && len(segments) >= words {
				isWhole = false
				break
			}
			segments = append(segments, [2]int{start, end})
		}
		if len(segments) == 0 {
			return excerpt{}
		}

		prefix := searched[:segments[len(segments)-1][1]]
		places := h.placesIn(prefix)
		first, merit := h.bestWindow(prefix, segments, places, words)

		// A window at the end of the prefix may lack the words after its match.
		isFinal := merit == h.highestMerit() && (first+words < len(segments) || merit.keyWords == 0)
		if isWhole || isFinal {
			last := min(first+words, len(segments)) - 1
			return excerpt{visible: visible, start: segments[first][0], end: segments[last][1], merit: merit, places: places}
		}
	}
}

// wordSet has bit i set for word i of a query.
type wordSet uint64

func (s wordSet) all(yield func(word int) bool) {
	for ; s != 0 && yield(bits.TrailingZeros64(uint64(s))); s &= s - 1 {
	}
}

func (s wordSet) len() int { return bits.OnesCount64(uint64(s)) }
