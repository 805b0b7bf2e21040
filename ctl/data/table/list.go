package table

import (
	"bytes"
	"errors"
	"regexp"

	"encoding/json/jsontext"
)

var (
	// pythonList matches a list, a tuple or a set of strings.
	pythonList = regexp.MustCompile(`(?s)^(?:\[(?:'.*|".*'.*)\]|\('.*['",]\)|\{'.*['"]\})$`)
	// arrayBounds matches the prefix of a PostgreSQL array whose first index is not 1.
	arrayBounds = regexp.MustCompile(`^(?:\[-?\d+:-?\d+\])+=`)
)

// appendList splits text on separator and appends the parts as a JSON array, or appends nothing if there are
// none. It also accepts JSON, Python and PostgreSQL array literals.
func appendList(dst, text []byte, separator string) ([]byte, error) {
	if len(text) == 0 || isOneOf(text, "null", "nan") { // Other placeholders can be real values, such as None in an allergens column.
		return dst, nil
	}
	if out, isArray, err := appendArray(dst, text); isArray {
		return out, err
	}
	return appendSeparated(dst, text, separator)
}

// appendArray appends a JSON, Python or PostgreSQL array, or returns false if text is not one. REQUIRES: text
// is not empty.
func appendArray(dst, text []byte) (out []byte, isArray bool, err error) {
	switch {
	case text[0] != '[' && text[0] != '{' && text[0] != '(':
		return dst, false, nil
	case text[0] == '[' && jsontext.Value(text).IsValid():
		out, err = jsontext.AppendFormat(dst, text)
		return out, true, err
	case pythonList.Match(text):
		out, err = appendPythonList(dst, text[1:len(text)-1])
		return out, err == nil || text[0] == '[', err // Text such as ('68, 'live') only looks like a tuple.
	}

	array := text[len(arrayBounds.Find(text)):]
	out, rest, ok := appendPostgresArray(dst, array, 0)
	return out, ok && len(rest) == 0, nil
}

// isUnknownArray reports whether text looks like [Sale] or [red, blue], which could be either plain text or a
// Java array. It returns false for "[REC]|Alien", where the brackets are clearly part of a value.
func isUnknownArray(text []byte) bool {
	if text[0] != '[' && text[0] != '{' {
		return false
	}
	if end, closed := new(nesting).scan(text); closed && end < len(text) {
		return false
	}
	_, isArray, _ := appendArray(nil, text)
	return !isArray
}

func appendSeparated(dst, text []byte, separator string) ([]byte, error) {
	out, next := dst, byte('[')
	for part := range bytes.SplitSeq(text, []byte(separator)) {
		part = bytes.TrimSpace(part)
		if len(part) > 0 {
			var err error
			out, err = jsontext.AppendQuote(append(out, next), part)
			if err != nil {
				return dst, err
			}
			next = ','
		}
	}
	if next == '[' {
		return dst, nil
	}
	return append(out, ']'), nil
}

// appendPythonList reads the elements of a list such as ['Drama', "Children's"], which pandas writes into cells.
func appendPythonList(dst, elements []byte) ([]byte, error) {
	out, next := dst, byte('[')
	for len(elements) > 0 {
		part, rest, closed := bytes.Cut(elements[1:], elements[:1])
		if !closed || elements[0] != '\'' && elements[0] != '"' || bytes.IndexByte(part, '\\') >= 0 {
			return dst, errors.New("is not a list of plain strings; write it as a JSON array")
		}
		var err error
		out, err = jsontext.AppendQuote(append(out, next), part)
		if err != nil {
			return dst, err
		}
		next, elements = ',', bytes.TrimLeft(rest, ", ")
	}
	return append(out, ']'), nil
}

// maxDimensions is PostgreSQL's limit on array dimensions.
const maxDimensions = 6

// appendPostgresArray reads the array at the start of text, such as {red,"dark blue",NULL}, and returns the
// remainder. Elements become strings, as in a bar-separated list, and NULL is omitted.
func appendPostgresArray(dst, text []byte, depth int) (out, rest []byte, ok bool) {
	rest, ok = bytes.CutPrefix(text, []byte("{"))
	if !ok || depth == maxDimensions {
		return dst, nil, false
	}

	out = append(dst, '[')
	for more := !bytes.HasPrefix(rest, []byte("}")); more; rest, more = bytes.CutPrefix(rest, []byte(",")) {
		before := len(out)
		rest = bytes.TrimLeft(rest, " ")
		if bytes.HasPrefix(rest, []byte("{")) {
			out, rest, ok = appendPostgresArray(out, rest, depth+1)
		} else {
			out, rest, ok = appendPostgresElement(out, rest)
		}
		if !ok {
			return dst, nil, false
		}
		if len(out) > before {
			out = append(out, ',')
		}
	}

	rest, ok = bytes.CutPrefix(rest, []byte("}"))
	return append(bytes.TrimSuffix(out, []byte(",")), ']'), rest, ok
}

func appendPostgresElement(dst, text []byte) (out, rest []byte, ok bool) {
	var element []byte
	if len(text) > 0 && text[0] == '"' {
		for rest = text[1:]; len(rest) > 0 && rest[0] != '"'; rest = rest[1:] {
			if rest[0] == '\\' && len(rest) > 1 {
				rest = rest[1:]
			}
			element = append(element, rest[0])
		}
		rest, ok = bytes.CutPrefix(rest, []byte(`"`))
	} else {
		end := max(bytes.IndexAny(text, `,{}"\`), 0)
		element, rest = bytes.TrimSpace(text[:end]), text[end:]
		if isOneOf(element, "null") {
			return dst, rest, true
		}
		ok = len(element) > 0
	}

	out, err := jsontext.AppendQuote(dst, element)
	return out, rest, ok && err == nil
}
