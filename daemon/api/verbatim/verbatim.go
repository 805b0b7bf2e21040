// Package verbatim encodes JSON without adding escapes to the documents that users store: an item's attributes and
// an event's state.
//
// Added escapes would count towards size limits, so an item near the limit could be exported but not imported again.
// [json.Encoder.SetEscapeHTML] alone does not prevent that: since Go 1.27, encoding/json escapes U+2028 and U+2029
// inside a [json.RawMessage] whatever that setting is.
package verbatim

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
)

// separatorEscape is the common prefix of the escapes for U+2028 and U+2029.
var separatorEscape = []byte(`\u202`)

// unescaper matches escaped backslashes too, so that it does not mistake the text after one for an escape.
var unescaper = strings.NewReplacer(`\\`, `\\`, `\u2028`, "\u2028", `\u2029`, "\u2029")

// Encode appends v and a newline to b, like a [json.Encoder] that does not escape HTML.
func Encode(b *bytes.Buffer, v any) error {
	start := b.Len()
	encoder := json.NewEncoder(b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return err
	}

	encoded := b.Bytes()[start:]
	if !bytes.Contains(encoded, separatorEscape) {
		return nil
	}

	restored, err := restoreSeparators(encoded)
	b.Truncate(start)
	b.Write(restored)
	return err
}

// restoreSeparators unescapes U+2028 and U+2029 inside the objects named attrs or state. Other strings keep their
// escapes, as they do with every version of Go.
func restoreSeparators(encoded []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()

	restored := make([]byte, 0, len(encoded))
	copied := 0

	for {
		token, err := decoder.Token()
		if err == io.EOF {
			return append(restored, encoded[copied:]...), nil
		}
		if err != nil {
			return nil, err
		}

		// The encoder's output is compact, so an object follows its name directly.
		namesDocument := token == "attrs" || token == "state"
		if !namesDocument || !bytes.HasPrefix(encoded[decoder.InputOffset():], []byte(":{")) {
			continue
		}

		var document json.RawMessage
		if err := decoder.Decode(&document); err != nil {
			return nil, err
		}

		end := int(decoder.InputOffset())
		restored = append(restored, encoded[copied:end-len(document)]...)
		restored = append(restored, unescaper.Replace(string(document))...)
		copied = end
	}
}
