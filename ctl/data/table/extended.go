package table

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"encoding/json/jsontext"
)

// This file decodes MongoDB Extended JSON, in both canonical and relaxed mode. Extended JSON wraps values
// that have no JSON type in a single-member object, such as {"$oid":"65aa…"}. Types with no plain
// equivalent, such as regular expressions, remain objects.

// wrapperPath matches the end of a path that leads into a wrapper.
var wrapperPath = regexp.MustCompile(`(?:\.\$(?:oid|uuid|date|number(?:Int|Long|Double|Decimal)))+$`)

// mayHaveWrappers is a fast check for Extended JSON that may return false positives.
func mayHaveWrappers(text []byte) bool { return bytes.Contains(text, []byte(`"$`)) }

// HasWrappers reports whether valid contains Extended JSON values that a Reader would unwrap.
func HasWrappers(valid []byte) bool {
	_, found := appendUnwrapped(nil, valid)
	return found
}

// appendUnwrapped appends the JSON value valid with each wrapper replaced by its plain value. If there are no
// wrappers, it appends nothing.
func appendUnwrapped(dst, valid []byte) (_ []byte, found bool) {
	if valid[0] != '{' && valid[0] != '[' || !mayHaveWrappers(valid) {
		return dst, false
	}

	copied, inString := 0, false
	for i := 0; i < len(valid); i++ {
		switch c := valid[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case c == '{' && !inString:
			if plain, length := unwrap(valid[i:]); length > 0 {
				dst = append(append(dst, valid[copied:i]...), plain...)
				i += length - 1
				copied = i + 1
			}
		}
	}

	if copied == 0 {
		return dst, false
	}
	return append(dst, valid[copied:]...), true
}

// maxWrapperBytes is the maximum size of a wrapper, including any indentation.
const maxWrapperBytes = 512

// unwrap returns the plain JSON for the wrapper object at the start of text, and the object's length, which
// is 0 if it is not a wrapper.
func unwrap(text []byte) (plain []byte, length int) {
	if !bytes.HasPrefix(bytes.TrimLeft(text[1:], jsonSpace), []byte(`"$`)) {
		return nil, 0
	}
	length, closed := new(nesting).scan(text[:min(len(text), maxWrapperBytes)])
	if !closed {
		return nil, 0
	}

	name, content, _ := bytes.Cut(text[1:length-1], []byte(":"))
	content = bytes.Trim(content, jsonSpace)
	if !jsontext.Value(content).IsValid() { // The object has more than one member.
		return nil, 0
	}
	plain = plainValue(string(bytes.Trim(name, jsonSpace+`"`)), content)
	if plain == nil {
		return nil, 0
	}
	return plain, length
}

// plainValue converts a wrapper's member to plain JSON, or returns nil if there is no plain equivalent.
func plainValue(name string, content []byte) []byte {
	isString := content[0] == '"'
	switch name {
	case "$oid", "$uuid", "$symbol":
		if isString {
			return content
		}
	case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
		return plainNumber(bytes.Trim(content, `"`))
	case "$date":
		if isString {
			return content
		}
		return plainTime(content)
	case "$binary":
		return plainUUID(content)
	case "$undefined":
		return []byte("null")
	}
	return nil
}

func plainNumber(digits []byte) []byte {
	if isOneOf(digits, "nan", "infinity", "-infinity") {
		return []byte("null")
	}
	if v := jsontext.Value(digits); v.Kind() != '0' || !v.IsValid() {
		return nil
	}
	return digits
}

// plainTime converts Unix milliseconds, possibly in a nested wrapper, to an RFC 3339 string.
func plainTime(content []byte) []byte {
	if content[0] == '{' {
		content, _ = unwrap(content)
	}
	ms, err := strconv.ParseInt(string(content), 10, 64)
	if err != nil {
		return nil
	}
	return append(time.UnixMilli(ms).UTC().AppendFormat([]byte(`"`), time.RFC3339Nano), '"')
}

// plainUUID converts binary data of subtype 4 to a UUID string, since UUIDs are often used as ids.
func plainUUID(content []byte) []byte {
	var binary struct{ Base64, SubType string }
	if json.Unmarshal(content, &binary) != nil || binary.SubType != "04" {
		return nil
	}
	b, err := base64.StdEncoding.DecodeString(binary.Base64)
	if err != nil || len(b) != 16 {
		return nil
	}
	return fmt.Appendf(nil, `"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// firstWrapperPath returns the filter path of the first wrapped value in valid, with a leading dot. REQUIRES:
// HasWrappers(valid).
func firstWrapperPath(valid []byte) string {
	d := jsontext.NewDecoder(bytes.NewReader(valid))
	for {
		token, err := d.ReadToken()
		if err != nil {
			return ""
		}

		within, read := d.StackIndex(d.StackDepth())
		isMemberValue := within == '{' && read > 0 && read%2 == 0 && token.Kind() != '}' && token.Kind() != ']'
		if path := pathOf(d); isMemberValue && wrapperPath.MatchString(path) {
			return path
		}
	}
}

// pathOf returns d's current path, with a dot before each member name. Array indexes are omitted, as in
// filters.
func pathOf(d *jsontext.Decoder) string {
	var path strings.Builder
	depth := 0
	for step := range d.StackPointer().Tokens() {
		depth++
		if kind, _ := d.StackIndex(depth); kind == '{' {
			path.WriteString("." + step)
		}
	}
	return path.String()
}

// SawWrappers reports whether the look-ahead contains Extended JSON values.
func (r *Reader) SawWrappers() bool { return r.sawWrappers }

// WrapperPaths returns one path, such as "sale_until.$date", for each column with Extended JSON values in the
// look-ahead.
func (r *Reader) WrapperPaths() (paths []string) {
	for _, c := range r.columns {
		if c.wrapperPath != "" {
			paths = append(paths, c.Name+c.wrapperPath)
		}
	}
	return paths
}

// KeepWrappers leaves Extended JSON values as objects, except in columns with an explicit type. Call it
// before the first Next.
func (r *Reader) KeepWrappers() {
	if o, ok := r.source.(*objects); ok && r.sawWrappers {
		o.keepsWrappers = true
		r.note("Values such as {\"$oid\":…} stay objects, as in the collection's existing items, so filter on paths such as price.$numberDecimal. " +
			"A new collection gets plain values.")
	}
}
