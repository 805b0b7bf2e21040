package entity

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/text"
)

// maxTextDepth is how deep in objects and arrays a text may be to be searched. It is part of version 2 of the analysis.
const maxTextDepth = 32

// Analyzer returns a new Analyzer for the texts of c.
func (c *Collection) Analyzer() *text.Analyzer {
	return text.NewAnalyzerOf(c.Searched().Language, c.Analysis)
}

// Texts returns the texts in the attributes of an item that are searched, each with its weight. From version 2 of the analysis
// on, these include texts in objects and nested arrays. Such a text has the weight of the longest path to it that is a
// searched field, like "author.name" or "author".
func (c *Collection) Texts(attrs []byte) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		w := textWalk{settings: c.Searched(), nested: c.Analysis >= text.Version2, yield: yield}
		for name, value := range Members(attrs) {
			if !w.walk(name[:len(name):len(name)], value, w.settings.Weight(name), 0) {
				return
			}
		}
	}
}

type textWalk struct {
	settings Search
	nested   bool
	yield    func(string, int) bool
}

// walk yields the texts in value, which is at path. false: the caller wants no more.
func (w *textWalk) walk(path, value []byte, weight, depth int) bool {
	switch {
	case value[0] == '"':
		return weight == 0 || w.yield(Unescaped(value[1:len(value)-1]), weight)
	case depth == maxTextDepth:
	case value[0] == '[' && (w.nested || depth == 0):
		for element := range Elements(value) {
			if !w.walk(path, element, weight, depth+1) {
				return false
			}
		}
	case value[0] == '{' && w.nested:
		for name, member := range Members(value) {
			path, weight := path, weight
			if len(w.settings.Fields) > 0 && len(path) <= MaxIDBytes { // no field has a longer name
				path = append(append(path, '.'), name...)
				if own := w.settings.Weight(path); own > 0 {
					weight = own
				}
			}
			if !w.walk(path, member, weight, depth+1) {
				return false
			}
		}
	}
	return true
}
