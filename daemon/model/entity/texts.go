package entity

import (
	"iter"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// These constants are part of the analyzer, and must never change.
const (
	// maxTextDepth is the maximum nesting depth of a searchable string.
	maxTextDepth = 32
	// titleWeight is a title's weight when the settings do not list the searched fields.
	titleWeight = 3
	// If an item has no title, up to maxStandIns strings of at most maxStandInBytes are used instead.
	maxStandIns, maxStandInBytes = 8, 200
)

// Analyzer returns a new Analyzer for c's language and analyzer version.
func (c *Collection) Analyzer() *text.Analyzer {
	return text.NewAnalyzerOf(c.Searched().Language, c.Analysis)
}

// TextSource describes where in an item a string came from.
type TextSource struct {
	Weight int  // term frequency multiplier
	Title  bool // in analyzer version 3 and later

	attribute []byte
	name      []byte // attribute or object member name
	isField   bool   // The settings list its own path, not just an enclosing object.
}

// IsIn reports whether the string is in the named attribute.
func (s *TextSource) IsIn(attribute string) bool { return string(s.attribute) == attribute }

// Texts iterates over the searchable strings in attrs.
//
// Since analyzer version 2, this includes strings in objects and nested arrays. Each gets the weight of the
// longest searched field on its path, such as "author.name" or "author". Since version 3, only visible text
// is returned: markup is stripped, as are links unless the settings keep them. Since version 4, a timestamp
// is returned as empty unless it is a title, its attribute is named like a code, or the settings list its
// path. Since version 5, the numbers in the listed fields count as strings.
func (c *Collection) Texts(attrs []byte) iter.Seq2[string, TextSource] {
	return c.TextsWithin(attrs, len(attrs), nil)
}

// TextsWithin is like Texts, but yields only titles and as many other strings as fit in bytes of stored data.
// It passes each remaining string to beyond in its raw JSON form, unquoted but with escapes and markup
// intact.
func (c *Collection) TextsWithin(attrs []byte, bytes int, beyond func(stored []byte)) iter.Seq2[string, TextSource] {
	return func(yield func(string, TextSource) bool) {
		w := textWalk{collection: c, settings: c.Searched(), yield: yield, room: bytes, beyond: beyond}
		w.searchesNumbers = c.searchesNumbers()

		for name, value := range Members(attrs) {
			mayHaveText := value[0] == '"' || value[0] == '[' || value[0] == '{'
			if !mayHaveText && !w.isSearchedNumber(value) {
				continue
			}
			if !w.maySearch(name) {
				continue
			}
			if !w.walk(name[:len(name):len(name)], value, w.sourceOf(name), 0) {
				return
			}
		}
	}
}

// AddTexts adds the searchable strings in attrs to d. a must come from c.Analyzer.
func (c *Collection) AddTexts(d *text.Document, a *text.Analyzer, attrs []byte) {
	// Hold back up to maxStandIns title-like strings until all attributes have been seen. They stand in for
	// the title if the item has none.
	var standIns [maxStandIns]struct {
		text   string
		weight int
	}
	held, hasTitle := 0, false
	for s, from := range c.Texts(attrs) {
		switch {
		case from.Title:
			d.AddTitle(a, s, from.Weight)
			hasTitle = hasTitle || s != ""
		case c.Analysis >= text.Version3 && !hasTitle && held < maxStandIns && mayStandIn(s, from.name):
			standIns[held].text, standIns[held].weight = s, from.Weight
			held++
		default:
			d.AddText(a, s, from.Weight)
		}
	}

	for _, s := range standIns[:held] {
		if hasTitle {
			d.AddText(a, s.text, s.weight)
		} else {
			d.AddName(a, s.text, s.weight)
		}
	}
}

// mayStandIn reports whether s can stand in for a missing title. It must be short, and either contain several
// words or come from an attribute whose name ends with one of titleWords.
func mayStandIn(s string, name []byte) bool {
	if len(s) > maxStandInBytes {
		return false
	}
	isWords := strings.Contains(strings.Trim(s, " "), " ") && strings.ContainsFunc(s, func(r rune) bool { return r > '@' })
	_, isName := titleQualifier(name)
	return isWords || isName
}

// Shown returns the searchable text of the string stored at path, with a mapping back to its original
// offsets. A string that is a link is kept whole, because the caller asked for that path.
func (c *Collection) Shown(path, stored string) (string, text.Origins) {
	if c.Analysis < text.Version3 {
		return stored, nil
	}

	attribute, _, _ := strings.Cut(path, ".")
	w := textWalk{collection: c, settings: c.Searched()}
	from := TextSource{Title: w.sourceOf([]byte(attribute)).Title, isField: true}
	seen := c.Seen(stored, text.Reading{Title: from.Title, Traces: true})
	return c.withoutLinks(seen, from), seen.Origins
}

// Readable returns the string stored at path as a reader would see it: without tags, and with its entities decoded,
// whichever analyzer version c uses. searched has the same offsets, but links that are not searched are blanked out.
func (c *Collection) Readable(path, stored string) (readable, searched string) {
	attribute, _, _ := strings.Cut(path, ".")
	w := textWalk{collection: c, settings: c.Searched()}
	from := TextSource{Title: w.sourceOf([]byte(attribute)).Title, isField: true}

	readable = stored
	if !c.Plain {
		readable = text.Reading{Title: from.Title}.Readable(stored, c.Analysis)
	}
	if c.Analysis < text.Version3 {
		return readable, readable
	}
	return readable, c.withoutLinks(text.Seen{Text: readable}, from)
}

type textWalk struct {
	collection *Collection
	settings   Search
	yield      func(string, TextSource) bool

	searchesNumbers bool

	room   int // see TextsWithin
	beyond func(stored []byte)
}

// maySearch reports whether the top-level attribute name may contain a searched string.
func (w *textWalk) maySearch(name []byte) bool {
	for _, f := range w.settings.Fields {
		if len(f.Name) >= len(name) && f.Name[:len(name)] == string(name) {
			return true
		}
	}
	return len(w.settings.Fields) == 0
}

// isSearchedNumber reports whether value is a number, and the collection searches the numbers in its fields.
func (w *textWalk) isSearchedNumber(value []byte) bool {
	return w.searchesNumbers && (value[0] == '-' || '0' <= value[0] && value[0] <= '9')
}

// sourceOf returns the TextSource for path, which is a top-level attribute or a searched field.
func (w *textWalk) sourceOf(path []byte) TextSource {
	from, knowsTitles := TextSource{Weight: 1, attribute: path, name: path}, w.collection.Analysis >= text.Version3
	if len(w.settings.Fields) > 0 {
		from.Weight = w.settings.weight(path)
		from.isField = from.Weight > 0
		from.Title = knowsTitles && from.isField && w.settings.isTitle(path, from.Weight)
		return from
	}

	from.Title = knowsTitles && namesTitle(path) || w.collection.Analysis >= text.Version4 && namesLaterTitle(path)
	if from.Title || string(path) == "title" || string(path) == "name" {
		from.Weight = titleWeight
	}
	return from
}

// walk yields the strings in value, which is at path. It returns false if iteration was stopped.
func (w *textWalk) walk(path, value []byte, from TextSource, depth int) bool {
	nested := w.collection.Analysis >= text.Version2
	switch {
	case value[0] == '"':
		return from.Weight == 0 || w.take(value[1:len(value)-1], from)
	case w.isSearchedNumber(value):
		return from.Weight == 0 || w.take(AppendNumber(nil, value), from)
	case depth == maxTextDepth:
	case value[0] == '[' && (nested || depth == 0):
		for element := range Elements(value) {
			if !w.walk(path, element, from, depth+1) {
				return false
			}
		}
	case value[0] == '{' && nested:
		for name, member := range Members(value) {
			path, from := path, from
			from.isField = false
			if len(w.settings.Fields) > 0 && len(path) <= MaxIDBytes { // Longer paths cannot be searched fields.
				path = append(append(path, '.'), name...)
				if own := w.sourceOf(path); own.isField {
					from.Weight, from.Title, from.isField = own.Weight, own.Title || from.Title, true
				}
			}
			from.name = name
			if !w.walk(path, member, from, depth+1) {
				return false
			}
		}
	}
	return true
}

// take yields one stored string. It returns false if iteration was stopped.
func (w *textWalk) take(stored []byte, from TextSource) bool {
	switch {
	case from.Title:
	case len(stored) > w.room:
		w.beyond(stored)
		return true
	default:
		w.room -= len(stored)
	}
	return w.yield(w.visible(Unescaped(stored), from), from)
}

// visible returns the searchable text of stored.
func (w *textWalk) visible(stored string, from TextSource) string {
	c := w.collection
	switch {
	case c.Analysis < text.Version3:
		return stored
	case c.Analysis >= text.Version4 && !from.Title && !from.isField && text.IsTime(stored) && !namesCode(from.name):
		return ""
	}
	return c.withoutLinks(c.Seen(stored, text.Reading{Title: from.Title}), from)
}

// Seen returns the visible text of stored, including links. REQUIRES: c uses analyzer version 3 or later.
func (c *Collection) Seen(stored string, how text.Reading) text.Seen {
	switch {
	case c.Plain:
		return text.Seen{Text: stored}
	case c.Analysis >= text.Version4:
		return how.Prose(stored)
	}
	visible, origins := how.Visible(stored)
	return text.Seen{Text: visible, Origins: origins}
}

// withoutLinks strips links from seen, unless the settings keep all links, the text is a title, or it is a
// searched field that consists of a link.
func (c *Collection) withoutLinks(seen text.Seen, from TextSource) string {
	switch {
	case c.Links || from.Title || from.isField && text.IsLink(seen.Text):
		return seen.Text
	case c.Analysis >= text.Version4:
		return seen.WithoutLinks()
	}
	return text.WithoutLinks(seen.Text)
}
