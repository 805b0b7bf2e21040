package console

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// removed replaces redacted values.
const removed = "(removed)"

var (
	// private lists the JSON fields that hold user data or application-supplied text.
	private = []string{"user", "item", "prefix", "note", "last_error", "checkpoint.error", "failing.cause", "synonyms", "synonym_groups", "search.rules"}

	// prose lists the JSON fields that hold messages, which may quote private data.
	prose = []string{"text", "detail", "held_by", "error", "message", "value", "title", "log_error", "Missing"}

	// loggedFields is the allowlist of log fields whose text is kept. Fields added in later releases are
	// redacted until they are listed here.
	loggedFields = []string{
		"addr", "artifact", "backup", "cause", "cluster", "code", "collection", "dir", "err", "error", "feed", "file", "for", "group", "grpc",
		"http", "interval", "key", "kind", "leader", "member", "mode", "name", "node", "op", "origin", "pause", "peer", "reason", "request_id",
		"route", "stack", "to", "took", "unsynced", "url", "want", "what", "why",
	}

	quotedText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?`)
	anyWord    = regexp.MustCompile(`[\w:.%]*\w`)
	// The groups of anyURL are the scheme, the host and the path.
	anyURL = regexp.MustCompile(`\b([a-zA-Z][a-zA-Z0-9+]*)://(?:[^\s"]*@)?([^\s"/?#]*)([^\s"?#]*)[^\s"]*`)
)

// redactor removes secrets and user data from a diagnostic report.
type redactor struct {
	secrets []string // removed wherever they appear
	cited   []string // private values seen so far, which messages may quote
}

// apply redacts the value that v points to by round-tripping it through JSON.
func (r *redactor) apply(v any) error {
	encoded, err := json.Marshal(v)
	if err != nil {
		return err
	}
	var tree any
	d := json.NewDecoder(bytes.NewReader(encoded))
	d.UseNumber() // Indexes have 64 bits.
	if err := d.Decode(&tree); err != nil {
		return err
	}
	// Sentences are cleaned in a second pass, when all private values are known.
	tree = walk("", "", tree, r.dropPrivate)
	encoded, err = json.Marshal(walk("", "", tree, r.clean))
	if err != nil {
		return err
	}
	return json.Unmarshal(encoded, v)
}

// walk applies edit to each value in a JSON tree, in pre-order. Array elements inherit the array's name.
func walk(parent, name string, v any, edit func(parent, name string, v any) any) any {
	v = edit(parent, name, v)
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			v[key] = walk(name, key, inner, edit)
		}
	case []any:
		for i, inner := range v {
			v[i] = walk(parent, name, inner, edit)
		}
	}
	return v
}

func (r *redactor) dropPrivate(parent, name string, v any) any {
	if line, ok := v.(map[string]any); ok && line["message"] != nil {
		dropLogFields(line)
	}
	text, isText := v.(string)
	switch {
	case parent == "attributes": // The names are the user's choice, and the values are types.
		return v
	case name == "client" && isText: // It may be the address of an end user.
		return removed
	case !slices.Contains(private, name) && !slices.Contains(private, parent+"."+name), v == "":
		return v
	case isText:
		if len(text) >= 4 { // A shorter value would match ordinary words.
			r.cited = append(r.cited, text)
		}
		return removed
	case name == "synonyms", name == "synonym_groups", name == "rules":
		return nil
	}
	return v
}

// dropLogFields redacts the fields of a decoded traffic.Line, except for numbers, booleans, event text and
// loggedFields.
func dropLogFields(line map[string]any) {
	fields, _ := line["fields"].([]any)
	for _, f := range fields {
		field, ok := f.(map[string]any)
		if !ok {
			continue
		}
		name, _ := field["name"].(string)
		value, _ := field["value"].(string)
		_, notNumber := strconv.ParseFloat(value, 64)
		harmless := (notNumber == nil || value == "true" || value == "false") && !slices.Contains(private, name)
		event := name == "text" && line["message"] == "event" // The other lines with this field are Pebble's, which cite keys.
		if value != "" && !harmless && !event && !slices.Contains(loggedFields, name) {
			field["value"] = removed
		}
	}
}

func (r *redactor) clean(_, name string, v any) any {
	text, ok := v.(string)
	if !ok {
		return v
	}
	for _, secret := range r.secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, removed)
		}
	}
	if slices.Contains(prose, name) {
		for _, cited := range r.cited {
			text = strings.ReplaceAll(text, cited, removed)
		}
		text = quotedText.ReplaceAllLiteralString(text, removed) // Errors quote the values that they are about.
		text = anyWord.ReplaceAllStringFunc(text, withoutAddress)
	}
	if !strings.Contains(text, "://") {
		return text
	}
	return anyURL.ReplaceAllStringFunc(text, func(url string) string {
		part := anyURL.FindStringSubmatch(url)
		if part[1] == "s3" {
			return "s3://" + part[2] + part[3]
		}
		return part[1] + "://" + part[2] // The path of a webhook is often its secret.
	})
}

// withoutAddress redacts word if it is a bare IP address, as client addresses are. Member addresses include a
// port and are kept.
func withoutAddress(word string) string {
	if _, err := netip.ParseAddr(word); err == nil {
		return removed
	}
	return word
}
