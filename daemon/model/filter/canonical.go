package filter

import (
	"bytes"
	"iter"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// AppendCanonical appends the form of the JSON scalar raw that all values have which a facet counts as one, such as 1,
// 1.0 and "1".
func AppendCanonical(b, raw []byte) []byte {
	value, _, _ := entity.Value(raw)
	if bytes.Contains(value, []byte("e+")) {
		if integer := OtherSpelling(string(value)); integer != "" {
			return append(b, integer...)
		}
	}
	return append(b, value...)
}

// IsBlank reports whether the JSON scalar raw is a string that is empty or has only white space. Exports write that for a
// missing value, so items that share it have nothing in common.
func IsBlank(raw []byte) bool {
	if raw[0] != '"' {
		return false
	}

	// Grouping asks this of every value, and most begin with a visible ASCII character.
	if first := raw[1]; '"' < first && first <= '~' && first != '\\' {
		return false
	}

	text := bytes.TrimSpace(raw[1 : len(raw)-1])
	return len(text) == 0 || text[0] == '\\' && strings.TrimSpace(entity.Unescaped(text)) == ""
}

// AppendSole appends the canonical form of the scalars in values that are not blank. It returns false if there are none,
// or if they differ.
func AppendSole(b []byte, values iter.Seq[[]byte]) (_ []byte, ok bool) {
	start := len(b)
	for raw := range values {
		if IsBlank(raw) {
			continue
		}

		end := len(b)
		b = AppendCanonical(b, raw)
		if !ok {
			ok = true
			continue
		}

		if !bytes.Equal(b[start:end], b[end:]) {
			return b[:start], false
		}
		b = b[:end]
	}
	return b, ok
}
