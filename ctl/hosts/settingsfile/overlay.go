package settingsfile

import (
	"bytes"
	"errors"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Overlay copies each setting in over into text, and returns the result and the keys that changed. Settings
// that appear only in text are kept.
func Overlay(text, over []byte) (_ []byte, changed []string, _ error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(keyfile.Text(over), &doc); err != nil {
		return nil, nil, err
	}
	if len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode {
		return nil, nil, errors.New("the file is not a mapping of keys to values")
	}

	for _, s := range settingsBelow(doc.Content[0], "", maxDepth) {
		next, err := edit(text, s.key, s.value)
		if err != nil {
			return nil, nil, err
		}
		if !bytes.Equal(next, text) {
			changed = append(changed, s.key)
		}
		text = next
	}
	return text, changed, nil
}

type setting struct {
	key   string
	value *yaml.Node
}

// settingsBelow returns the settings in mapping and its nested blocks, down to depth. It omits keys without a
// value.
func settingsBelow(mapping *yaml.Node, prefix string, depth int) (all []setting) {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		key := prefix + mapping.Content[i].Value
		value := mapping.Content[i+1]

		switch {
		case value.Kind == yaml.MappingNode && depth > 1:
			all = append(all, settingsBelow(value, key+".", depth-1)...)
		case value.Tag != "!!null":
			all = append(all, setting{key, value})
		}
	}
	return all
}
