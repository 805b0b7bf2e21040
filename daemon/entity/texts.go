package entity

import (
	"iter"
	"strings"

	"github.com/tidaldb/tidal/daemon/text"
)

// These are part of the analysis, and never change.
const (
	// maxTextDepth is how deep in objects and arrays a text may be to be searched.
	maxTextDepth = 32
	// titleWeight is the weight of a title, unless the settings name the fields.
	titleWeight = 3
	// Of an item without a title, so many texts of at most so many bytes stand in for it.
	maxStandIns, maxStandInBytes = 8, 200
)

// Analyzer returns a new Analyzer for the texts of c.
func (c *Collection) Analyzer() *text.Analyzer {
	return text.NewAnalyzerOf(c.Searched().Language, c.Analysis)
}

// TextSource says where a text of an item is from.
type TextSource struct {
	Weight int  // how often each of its words counts
	Title  bool // from version 3 of the analysis on

	attribute []byte
	name      []byte // of the attribute, or of the member of an object
	isField   bool   // The settings name its path, and not only the object that has it.
}

// IsIn reports whether the text is in the attribute with a name.
func (s *TextSource) IsIn(attribute string) bool { return string(s.attribute) == attribute }

// Texts returns the texts in the attributes of an item that are searched. From version 2 of the analysis on, these include texts in
// objects and nested arrays. Such a text has the weight of the longest path to it that is a searched field, like "author.name" or
// "author". From version 3 on, they are what a reader sees: they have no markup, and only the links that the settings ask for. From
// version 4 on, a time is empty unless it is a title, its attribute is named like a code, or the settings name its path.
func (c *Collection) Texts(attrs []byte) iter.Seq2[string, TextSource] {
	return c.TextsWithin(attrs, len(attrs), nil)
}

// TextsWithin is Texts for the titles, and for the other texts that fit into so many stored bytes together. It passes each remaining text
// to beyond as JSON has it between its quotes, with its escapes and its markup.
func (c *Collection) TextsWithin(attrs []byte, bytes int, beyond func(stored []byte)) iter.Seq2[string, TextSource] {
	return func(yield func(string, TextSource) bool) {
		w := textWalk{collection: c, settings: c.Searched(), yield: yield, room: bytes, beyond: beyond}
		for name, value := range Members(attrs) {
			if value[0] != '"' && value[0] != '[' && value[0] != '{' {
				continue
			}
			if !w.walk(name[:len(name):len(name)], value, w.sourceOf(name), 0) {
				return
			}
		}
	}
}

// AddTexts adds the Texts of an item to a document. a is an Analyzer of c.
func (c *Collection) AddTexts(d *text.Document, a *text.Analyzer, attrs []byte) {
	// Nobody has said what the title of an item without one is, so each text that looks like one is found as a whole.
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

// mayStandIn reports whether a text is short, and either has several words or is some kind of name.
func mayStandIn(s string, name []byte) bool {
	if len(s) > maxStandInBytes {
		return false
	}
	isWords := strings.Contains(strings.Trim(s, " "), " ") && strings.ContainsFunc(s, func(r rune) bool { return r > '@' })
	_, isName := titleQualifier(name)
	return isWords || isName
}

// Shown returns what a search sees of a text at a path, and where in the text that is. A text that is a link stays whole, because the
// caller has asked for that path.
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

type textWalk struct {
	collection *Collection
	settings   Search
	yield      func(string, TextSource) bool

	room   int // see TextsWithin
	beyond func(stored []byte)
}

// sourceOf returns the source of the texts in an attribute, or at a path that is a searched field.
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

// walk yields the texts in value, which is at path. false: the caller wants no more.
func (w *textWalk) walk(path, value []byte, from TextSource, depth int) bool {
	nested := w.collection.Analysis >= text.Version2
	switch {
	case value[0] == '"':
		return from.Weight == 0 || w.take(value[1:len(value)-1], from)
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
			if len(w.settings.Fields) > 0 && len(path) <= MaxIDBytes { // no field has a longer name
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

// take passes one stored text on. false: the caller wants no more.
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

// visible returns what is searched of a text.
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

// Seen returns what a reader sees of a text, with its links. REQUIRES: c has at least version 3 of the analysis.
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

// withoutLinks keeps the links that a user wants to find: all if the settings say so, those in a title, and a field that is one.
func (c *Collection) withoutLinks(seen text.Seen, from TextSource) string {
	switch {
	case c.Links || from.Title || from.isField && text.IsLink(seen.Text):
		return seen.Text
	case c.Analysis >= text.Version4:
		return seen.WithoutLinks()
	}
	return text.WithoutLinks(seen.Text)
}
