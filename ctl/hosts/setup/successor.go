package setup

import (
	"bytes"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// clusterIDLine matches the setting that pins the previous cluster's id, which would keep members from
// creating a new cluster.
var clusterIDLine = regexp.MustCompile(`(?m)^cluster_id:.*\n?`)

// inherit copies a previous cluster's API keys and settings into a new cluster's files. The member list, the
// credential paths and the guard against bootstrapping a second cluster keep the values from init.
func inherit(files map[string][]byte, former *Truth) error {
	settings, err := memberlist.Paste(keyfile.Text(former.Files[bundle.Settings]), files[bundle.Settings])
	if err == nil {
		settings, err = withSettingsOfInit(clusterIDLine.ReplaceAll(settings, nil))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", bundle.Settings, err)
	}

	files[bundle.Settings] = settings
	files[bundle.APIKeys] = former.Files[bundle.APIKeys]
	files[bundle.OperatorKey] = former.Files[bundle.OperatorKey]
	return nil
}

// withSettingsOfInit applies the settings that bundles depend on. It returns text unchanged if they are
// already set.
func withSettingsOfInit(text []byte) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}

	changed := false
	for _, s := range []struct{ block, key, value string }{
		{"auth", "peer_key_file", bundle.PeerKeys},
		{"auth", "key_file", bundle.APIKeys},
		{"tls", "cert_file", bundle.Certificate},
		{"tls", "key_file", bundle.Certificate},
		{"tls", "ca_file", bundle.Authorities},
		{"membership", "bootstrap", "manual"},
	} {
		if value := child(child(doc.Content[0], s.block), s.key); value.Value != s.value {
			value.SetString(s.value)
			changed = true
		}
	}
	if !changed {
		return text, nil
	}

	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := encoder.Encode(&doc)
	return out.Bytes(), err
}

// child returns key's value in mapping, adding the key if necessary. If mapping is another kind of node, it
// is turned into a mapping.
func child(mapping *yaml.Node, key string) *yaml.Node {
	if mapping.Kind != yaml.MappingNode {
		*mapping = yaml.Node{Kind: yaml.MappingNode}
	}
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}

	value := &yaml.Node{}
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, value)
	return value
}
