// Package settingsfile edits individual settings in a topology file. It rewrites only the block that contains
// the setting, and preserves comments. It does no I/O.
package settingsfile

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// maxDepth is the maximum number of components in a key, as in auth.rates.shop. The last component may itself
// contain dots.
const maxDepth = 3

// Set returns text with key, such as shards.copies, set to the YAML value.
func Set(text []byte, key, value string) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(value), &doc); err != nil {
		return nil, fmt.Errorf("the value of %s is %q, which is not YAML; put strings with special characters in double quotes", key, value)
	}
	if len(doc.Content) == 0 {
		return nil, fmt.Errorf("the value of %s is empty", key)
	}
	return edit(text, key, doc.Content[0])
}

// Unset returns text without key, so that the default applies. A missing key is ignored.
func Unset(text []byte, key string) ([]byte, error) { return edit(text, key, nil) }

// edit sets key to value, or removes it if value is nil.
func edit(original []byte, key string, value *yaml.Node) ([]byte, error) {
	path := strings.SplitN(key, ".", maxDepth)
	if slices.Contains(path, "") {
		return nil, fmt.Errorf("invalid setting name %q; expected a name like shards.copies", key)
	}

	text := keyfile.Text(original)
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	if len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("the file is not a mapping of keys to values")
	}
	top := doc.Content[0]

	lines := slices.Collect(strings.Lines(string(text)))
	first, end := span(top, path[0], lines)
	if err := put(top, path, value); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	whole, err := encode(&doc)
	if err != nil {
		return nil, err
	}

	wanted, readable := values(whole)
	if !readable {
		return nil, fmt.Errorf("%s cannot be changed, because the file would no longer be valid YAML", key)
	}
	if former, _ := values(text); reflect.DeepEqual(former, wanted) {
		return original, nil
	}

	block, err := encodeBlock(top, path[0])
	if err != nil {
		return nil, err
	}
	before := strings.Join(lines[:first], "")
	if first == len(lines) {
		before = strings.TrimRight(before, "\n") + "\n\n"
	}

	// In a JSON-style file, a block may not have lines of its own.
	result := []byte(before + string(block) + strings.Join(lines[end:], ""))
	if got, _ := values(result); !reflect.DeepEqual(got, wanted) {
		result = whole
	}
	if bytes.Contains(original, []byte("\r\n")) {
		result = bytes.ReplaceAll(result, []byte("\n"), []byte("\r\n"))
	}
	return result, nil
}

// put sets or removes the value at path under mapping. A block that becomes empty is removed too.
func put(mapping *yaml.Node, path []string, value *yaml.Node) error {
	at := indexOf(mapping, path[0])
	if at < 0 && value == nil {
		return nil
	}
	if at < 0 {
		at = len(mapping.Content)
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: path[0]}, &yaml.Node{Kind: yaml.MappingNode})
	}

	present := mapping.Content[at+1]
	if len(path) > 1 {
		if present.Tag == "!!null" {
			*present = yaml.Node{Kind: yaml.MappingNode}
		}
		if present.Kind != yaml.MappingNode {
			return fmt.Errorf("%s is not a block of settings", path[0])
		}
		if err := put(present, path[1:], value); err != nil || len(present.Content) > 0 {
			return err
		}
	}

	if value == nil {
		mapping.Content = slices.Delete(mapping.Content, at, at+2)
		return nil
	}
	value.LineComment = present.LineComment
	mapping.Content[at+1] = value
	return nil
}

// span returns the lines [first, end) of a top-level key and its value, excluding trailing blank lines and
// comments.
func span(top *yaml.Node, key string, lines []string) (first, end int) {
	at := indexOf(top, key)
	if at < 0 {
		return len(lines), len(lines)
	}

	first = min(top.Content[at].Line-1, len(lines))
	end = len(lines)
	if at+2 < len(top.Content) {
		end = max(first, min(top.Content[at+2].Line-1, end))
	}
	for end > first+1 && isFiller(lines[end-1]) {
		end--
	}
	return first, end
}

// isFiller reports whether a line is blank or a comment.
func isFiller(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#'
}

// encodeBlock encodes a top-level key and its value. It omits the surrounding comments, which stay in the
// file.
func encodeBlock(top *yaml.Node, key string) ([]byte, error) {
	at := indexOf(top, key)
	if at < 0 {
		return nil, nil
	}

	text, err := encode(&yaml.Node{Kind: yaml.MappingNode, Content: top.Content[at : at+2]})
	lines := slices.Collect(strings.Lines(string(text)))
	for len(lines) > 0 && isFiller(lines[0]) {
		lines = lines[1:]
	}
	for len(lines) > 0 && isFiller(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	return []byte(strings.Join(lines, "")), err
}

func encode(node *yaml.Node) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(node), encoder.Close())
	return out.Bytes(), err
}

// values decodes text, and reports whether it is a YAML mapping.
func values(text []byte) (map[string]any, bool) {
	all := map[string]any{}
	err := yaml.Unmarshal(text, &all)
	return all, err == nil
}

// indexOf returns the position of a key in a mapping, or -1.
func indexOf(mapping *yaml.Node, key string) int {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}
