package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// yaml renders d as YAML, preserving the JSON form's field order and number formatting.
func (p *Printer) yaml(d Document) ([]byte, error) {
	obj, err := object(d)
	if err != nil {
		return nil, err
	}
	// A YAML parser cannot read the JSON text: it refuses long keys, surrogate pairs and some characters.
	dec := json.NewDecoder(bytes.NewReader(obj))
	dec.UseNumber()
	node, err := yamlNode(dec)
	if err != nil {
		return nil, fmt.Errorf("convert %s to YAML: %w", d.Kind, err)
	}
	var b bytes.Buffer
	if p.Compact {
		b.WriteString("---\n")
	}
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := enc.Encode(node); err != nil {
		return nil, fmt.Errorf("encode %s as YAML: %w", d.Kind, err)
	}
	return escapeControls(b.Bytes()), nil
}

// yamlNode converts the next JSON value.
func yamlNode(dec *json.Decoder) (*yaml.Node, error) {
	token, err := dec.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case json.Delim:
		n := &yaml.Node{Kind: yaml.SequenceNode}
		if token == '{' {
			n.Kind = yaml.MappingNode
		}
		for dec.More() {
			child, err := yamlNode(dec)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err := dec.Token() // the closing bracket
		return n, err
	case string:
		return yamlString(token)
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}

// yamlString quotes a string if it needs escapes, or if a reader of YAML 1.1 or 1.2 would take the bare text for
// something else ("no", "1", a time, the merge key).
func yamlString(s string) (*yaml.Node, error) {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s, Style: yaml.DoubleQuotedStyle}
	if s == "<<" || strings.ContainsFunc(s, isControl) {
		return n, nil
	}
	var usual yaml.Node
	err := usual.Encode(s)
	n.Style = usual.Style
	return n, err
}
