package output

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// Clean returns s as a single line for display, escaping any characters that the terminal cannot show.
func (p *Printer) Clean(s string) string { return words.Clean(s, p.ASCII && !p.Letters) }

// isControl reports whether a terminal may interpret r instead of displaying it. Machine-readable formats
// escape only these characters, so that joiners and characters from newer Unicode versions pass through
// unchanged. All of them are below U+10000.
func isControl(r rune) bool {
	return unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// escapeControls escapes the control characters that the encoders of JSON and YAML leave in quoted strings: DEL, C1 and
// the bidirectional controls. Both formats read \uXXXX back as the same character. Invalid UTF-8 becomes U+FFFD.
func escapeControls(encoded []byte) []byte {
	out := make([]byte, 0, len(encoded))
	for _, r := range string(encoded) {
		if r > '~' && isControl(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}

// JSONLines returns a writer for a json.Encoder that escapes control characters as the format json does. Each write
// must consist of whole values.
func JSONLines(w io.Writer) io.Writer { return filter{w, escapeControls} }

// Completions returns a writer for shell completion candidates, one "name<TAB>description" per line. It
// escapes descriptions, but drops names that contain control characters, because an escaped name would refer
// to something else. Each write must consist of complete lines.
func Completions(w io.Writer) io.Writer {
	return filter{w, func(lines []byte) (out []byte) {
		for line := range bytes.Lines(lines) {
			name, description, described := strings.Cut(strings.TrimSuffix(string(line), "\n"), "\t")
			if !utf8.ValidString(name) || strings.ContainsFunc(name, isControl) {
				continue
			}
			if described {
				name += "\t" + words.Clean(description, false)
			}
			out = append(out, name+"\n"...)
		}
		return out
	}}
}

// filter is a writer that changes each write.
type filter struct {
	to     io.Writer
	change func([]byte) []byte
}

func (f filter) Write(b []byte) (int, error) {
	if _, err := f.to.Write(f.change(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// guarded is a string in template data that contains control characters. The template compares and measures
// the exact value, but prints it escaped. The template's own text, which may set colours, is left alone.
type guarded string

// Format implements fmt.Formatter. Unlike a String method, it also applies to verbs that do not fit a string.
func (g guarded) Format(state fmt.State, verb rune) {
	s := string(g)
	if verb != 'q' && verb != 'x' && verb != 'X' { // these escape by themselves
		s = words.Clean(s, false)
	}
	_, _ = fmt.Fprintf(state, fmt.FormatString(state, verb), s) // a fmt.State is a buffer
}

// guard returns a copy of the decoded JSON value v in which strings and keys that contain control characters
// are guarded. If terminal is false, line breaks and tabs do not count, because scripts read multi-line
// values.
func guard(v any, terminal bool) any {
	switch v := v.(type) {
	case string:
		if strings.ContainsFunc(v, func(r rune) bool { return isControl(r) && (terminal || r != '\n' && r != '\t') }) {
			return guarded(v)
		}
	case []any:
		list := make([]any, len(v))
		for i, item := range v {
			list[i] = guard(item, terminal)
		}
		return list
	case map[string]any:
		object := make(map[any]any, len(v))
		for key, value := range v {
			object[guard(key, terminal)] = guard(value, terminal)
		}
		return object
	}
	return v
}

// unguard reverses guard, for the JSON encoder.
func unguard(v any) any {
	switch v := v.(type) {
	case guarded:
		return string(v)
	case []any:
		list := make([]any, len(v))
		for i, item := range v {
			list[i] = unguard(item)
		}
		return list
	case map[any]any:
		object := make(map[string]any, len(v))
		for key, value := range v {
			object[fmt.Sprint(unguard(key))] = unguard(value)
		}
		return object
	}
	return v
}
