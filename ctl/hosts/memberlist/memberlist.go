// Package memberlist reads and edits the "members" list in a topology file. It preserves the rest of the
// text, as well as each entry's comments and extra keys. It does no I/O.
package memberlist

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const listKey = "members"

// Entry is a member in the list.
type Entry struct {
	Name     string `yaml:"name"`
	GRPCAddr string `yaml:"grpc_addr"`
	HTTPAddr string `yaml:"http_addr"`
	NonVoter bool   `yaml:"non_voter"`
}

// Entries returns the member list in the topology file text.
func Entries(text []byte) ([]Entry, error) {
	var doc struct {
		Members []Entry `yaml:"members"`
	}
	err := yaml.Unmarshal(text, &doc)
	return doc.Members, err
}

// Find returns the named entry. It returns false if there is none, or if text is not valid YAML.
func Find(text []byte, name string) (Entry, bool) {
	entries, _ := Entries(text) // Invalid YAML has no entries.
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == name })
	if i < 0 {
		return Entry{}, false
	}
	return entries[i], true
}

// Set updates the entry named e.Name, or appends e if there is none.
func Set(text []byte, e Entry) ([]byte, error) {
	former, listed := Find(text, e.Name)
	if former == e {
		return text, nil
	}

	return edit(text, func(list *yaml.Node) {
		if !listed {
			entry := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
			setValue(entry, "name", quoted(e.Name))
			list.Content = append(list.Content, entry)
		}

		for _, entry := range list.Content {
			if nameOf(entry) != e.Name {
				continue
			}
			if former.GRPCAddr != e.GRPCAddr || former.HTTPAddr != e.HTTPAddr {
				setValue(entry, "grpc_addr", quoted(e.GRPCAddr))
				setValue(entry, "http_addr", quoted(e.HTTPAddr))
			}
			if e.NonVoter {
				setValue(entry, "non_voter", &yaml.Node{Kind: yaml.ScalarNode, Value: "true"})
			} else if former.NonVoter {
				deleteKey(entry, "non_voter")
				deleteKey(entry, "hold_shards")
			}
		}
	})
}

// HoldShards sets whether the named non-voter asks to hold shard replicas when it joins.
func HoldShards(text []byte, name string, holds bool) ([]byte, error) {
	return edit(text, func(list *yaml.Node) {
		for _, entry := range list.Content {
			switch {
			case nameOf(entry) != name:
			case holds:
				setValue(entry, "hold_shards", &yaml.Node{Kind: yaml.ScalarNode, Value: "true"})
			default:
				deleteKey(entry, "hold_shards")
			}
		}
	})
}

// Remove removes the named members from the list, ignoring any that are not in it.
func Remove(text []byte, names ...string) ([]byte, error) {
	listed := func(name string) bool {
		_, found := Find(text, name)
		return found
	}
	if !slices.ContainsFunc(names, listed) {
		return text, nil
	}

	return edit(text, func(list *yaml.Node) {
		list.Content = slices.DeleteFunc(list.Content, func(entry *yaml.Node) bool { return slices.Contains(names, nameOf(entry)) })
	})
}

// Cut returns a topology file that contains only text's member list.
func Cut(text []byte) ([]byte, error) {
	top, err := parse(text)
	if err != nil {
		return nil, err
	}
	return encodeList(listOf(top))
}

// Paste replaces text's member list with the one in from. It returns text unchanged if the entries already
// match.
func Paste(text, from []byte) ([]byte, error) {
	source, err := parse(from)
	if err != nil {
		return nil, err
	}
	if reflect.DeepEqual(values(text)[listKey], values(from)[listKey]) {
		return text, nil
	}
	return edit(text, func(list *yaml.Node) { *list = *listOf(source) })
}

// Rest returns all settings except the member list, in a canonical form that ignores comments and formatting.
// Invalid YAML is returned as is.
func Rest(text []byte) []byte {
	all := values(text)
	if all == nil {
		return text
	}

	delete(all, listKey)
	canonical, err := yaml.Marshal(all)
	if err != nil {
		return text
	}
	return canonical
}

// values decodes text, and returns nil if it is empty or not valid YAML.
func values(text []byte) (all map[string]any) {
	if yaml.Unmarshal(text, &all) != nil {
		return nil
	}
	return all
}

// edit applies change to the list and rewrites only the list's lines. If that does not yield the expected
// values, as in a JSON-style file, it re-encodes the whole file.
func edit(text []byte, change func(list *yaml.Node)) ([]byte, error) {
	windows := bytes.Contains(text, []byte("\r\n"))
	text = keyfile.Text(text)
	top, err := parse(text)
	if err != nil {
		return nil, err
	}

	lines := slices.Collect(strings.Lines(string(text)))
	first, end := span(top, lines)
	list := listOf(top)
	change(list)

	whole, err := encode(top)
	if err != nil {
		return nil, err
	}
	block, err := encodeList(list)
	if err != nil {
		return nil, err
	}

	result := []byte(strings.Join(lines[:first], "") + string(block) + strings.Join(lines[end:], ""))
	if values(whole) == nil {
		return nil, errors.New("the list of members cannot be changed, because another setting refers to it")
	}
	if !reflect.DeepEqual(values(result), values(whole)) {
		result = whole
	}
	if windows {
		result = bytes.ReplaceAll(result, []byte("\n"), []byte("\r\n"))
	}
	return result, nil
}

// span returns the lines [first, end) that hold the member list and its key, excluding trailing blank lines
// and comments.
func span(top *yaml.Node, lines []string) (first, end int) {
	at := indexOf(top, listKey)
	if at < 0 {
		return len(lines), len(lines)
	}

	first = min(top.Content[at].Line-1, len(lines))
	end = len(lines)
	if at+2 < len(top.Content) {
		end = max(first, min(top.Content[at+2].Line-1, end))
	}
	for end > first+1 {
		if line := strings.TrimSpace(lines[end-1]); line != "" && line[0] != '#' {
			break
		}
		end--
	}
	return first, end
}

// parse returns the top-level mapping in text.
func parse(text []byte) (*yaml.Node, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	if len(doc.Content) == 0 {
		return &yaml.Node{Kind: yaml.MappingNode}, nil
	}
	if _, err := Entries(text); err != nil {
		return nil, err
	}
	if doc.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("the file is not a mapping of keys to values")
	}
	return doc.Content[0], nil
}

// listOf returns the member list node in top, creating it if necessary. It strips the node's trailing
// comments, which stay in the surrounding text.
func listOf(top *yaml.Node) *yaml.Node {
	if at := indexOf(top, listKey); at < 0 || len(top.Content[at+1].Content) == 0 {
		setValue(top, listKey, &yaml.Node{Kind: yaml.SequenceNode})
	}

	list := top.Content[indexOf(top, listKey)+1]
	for last := list; ; last = last.Content[len(last.Content)-1] {
		last.FootComment = ""
		if len(last.Content) == 0 {
			return list
		}
		if last.Kind == yaml.MappingNode {
			last.Content[len(last.Content)-2].FootComment = ""
		}
	}
}

func encodeList(list *yaml.Node) ([]byte, error) {
	top := &yaml.Node{Kind: yaml.MappingNode}
	setValue(top, listKey, list)
	return encode(top)
}

func encode(node *yaml.Node) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(node), encoder.Close())
	return out.Bytes(), err
}

// indexOf returns the position of a key in a mapping, or -1.
func indexOf(mapping *yaml.Node, key string) int {
	for i := 0; mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

func nameOf(entry *yaml.Node) string {
	if at := indexOf(entry, "name"); at >= 0 {
		return entry.Content[at+1].Value
	}
	return ""
}

func setValue(mapping *yaml.Node, key string, value *yaml.Node) {
	if at := indexOf(mapping, key); at >= 0 {
		value.LineComment = mapping.Content[at+1].LineComment
		mapping.Content[at+1] = value
		return
	}
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, value)
}

func deleteKey(mapping *yaml.Node, key string) {
	if at := indexOf(mapping, key); at >= 0 {
		mapping.Content = slices.Delete(mapping.Content, at, at+2)
	}
}

func quoted(value string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: value}
}
