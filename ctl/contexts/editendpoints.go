package contexts

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// ChangeEndpoints replaces the named context's endpoints with the result of calling change on them. It
// updates the file in the same way as Use, and fails with a *cmderr.NotFoundError or a *cmderr.ConfigError.
func (c List) ChangeEndpoints(name string, change func([]string) []string) error {
	return c.edit(func(text []byte, now contextsFile) ([]byte, error) {
		index := slices.Index(now.names(), name)
		if index < 0 {
			return nil, noSuchContext(name, now.names())
		}
		return withEndpoints(text, name, change(now.Contexts[index].Endpoints))
	})
}

// withEndpoints returns text with the named context's endpoints replaced.
func withEndpoints(text []byte, name string, endpoints []string) ([]byte, error) {
	d, err := newDraft(text)
	if err != nil {
		return nil, err
	}
	index := slices.Index(d.want.names(), name)
	list := d.endpointsNode(index)
	if list == nil {
		return nil, fmt.Errorf("the context %q does not have its own endpoint list; edit the file", name)
	}
	d.want.Contexts[index].Endpoints = endpoints

	var replacement yaml.Node
	if err := replacement.Encode(endpoints); err != nil {
		return nil, err
	}
	replacement.Style = yaml.FlowStyle
	encoded, err := encodeYAML(&replacement)
	if err != nil {
		return nil, err
	}

	// Add writes the list at the end of one line. Any other form is left to finish.
	lines := slices.Clone(d.lines)
	if list.Line <= len(lines) {
		line := lines[list.Line-1]
		before, _, _ := strings.Cut(line, "[")
		lines[list.Line-1] = before + strings.TrimSpace(string(encoded)) + line[strings.LastIndex(line, "]")+1:]
	}
	return d.finish([]byte(strings.Join(lines, "")), func() { list.Content = replacement.Content })
}

// endpointsNode returns the endpoint list of the context at index, or nil if it has none.
func (d *contextsDraft) endpointsNode(index int) *yaml.Node {
	at := d.find("contexts")
	if at < 0 || index < 0 || index >= len(d.top()[at+1].Content) {
		return nil
	}

	fields := d.top()[at+1].Content[index].Content
	for i := 0; i+1 < len(fields); i += 2 {
		if fields[i].Value == "endpoints" {
			return fields[i+1]
		}
	}
	return nil
}
