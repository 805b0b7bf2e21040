package present

import (
	"bytes"
	"iter"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// elementsAt iterates over the values that filter.Values finds at path, with their array indexes. Elements
// that are null or lack the rest of the path still take up an index. Nested arrays are flattened.
func elementsAt(attrs []byte, path string) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		w := elementWalk{yield: yield}
		w.walk(attrs, filter.Key(path))
	}
}

type elementWalk struct {
	yield   func(int, []byte) bool
	index   int
	stopped bool
}

// walk yields the values at path, a filter.Key, below value. A nil path refers to value itself. It reports
// whether it reached the end of the path or an array along the way.
func (w *elementWalk) walk(value, path []byte) (found bool) {
	switch {
	case w.stopped || len(value) == 0:
		return false
	case value[0] == '[':
		for element := range entity.Elements(value) {
			if !w.walk(element, path) {
				w.index++
			}
		}
		return true
	case path == nil:
		if value[0] != '{' && value[0] != 'n' {
			w.stopped = !w.yield(w.index, value)
		}
		w.index++
		return true
	}

	if member, ok := entity.Member(value, path); ok {
		return w.walk(member, nil)
	}
	for key, member := range entity.Members(value) {
		if rest, ok := bytes.CutPrefix(path, key); ok && len(rest) > 0 && rest[0] == '.' {
			found = w.walk(member, rest[1:]) || found
		}
	}
	return found
}

// appendStringPaths appends the path of each string in value, which is at path. A path may occur several times.
func appendStringPaths(paths []string, path string, value []byte) []string {
	switch {
	case len(path) > entity.MaxIDBytes: // No parameter could name it. This also bounds the recursion through objects.
	case value[0] == '"':
		paths = append(paths, path)
	case value[0] == '[':
		for element := range entity.Elements(value) {
			paths = appendStringPaths(paths, path, element)
		}
	case value[0] == '{':
		if path != "" {
			path += "."
		}
		for key, member := range entity.Members(value) {
			paths = appendStringPaths(paths, path+entity.Unescaped(key), member)
		}
	}
	return paths
}
