package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/auth"
)

// keyFile is the text of a file of API keys, with line feeds.
type keyFile string

// keyLine is a line of the form NAME ROLES KEY.
type keyLine struct{ name, suffix, roles, secret string }

// parseKeyLine returns false for a comment, and for a key without a name.
func parseKeyLine(text string) (keyLine, bool) {
	fields := strings.Fields(text)
	if len(fields) != 3 {
		return keyLine{}, false
	}

	name, suffix := auth.CutKeySuffix(fields[0])
	return keyLine{name: name, suffix: suffix, roles: fields[1], secret: fields[2]}, auth.IsKeyName(name)
}

// names returns the names of the keys, sorted and without suffixes.
func (f keyFile) names() (names []string) {
	for text := range strings.Lines(string(f)) {
		if line, ok := parseKeyLine(text); ok {
			names = append(names, line.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// secrets returns the secrets of a key, by its name with their suffixes.
func (f keyFile) secrets(name string) map[string]string {
	secrets := map[string]string{}
	for text := range strings.Lines(string(f)) {
		if line, ok := parseKeyLine(text); ok && line.name == name {
			secrets[name+line.suffix] = line.secret
		}
	}
	return secrets
}

// with replaces the lines of a key with one for each suffix, in the place and with the roles of the first. All other lines stay.
func (f keyFile) with(name string, bySuffix map[string][]byte) keyFile {
	var out []byte
	replaced := false
	for text := range strings.Lines(string(f)) {
		line, ok := parseKeyLine(text)
		if !ok || line.name != name {
			out = append(out, text...)
			continue
		}
		if replaced {
			continue
		}

		replaced = true
		for _, suffix := range slices.Sorted(maps.Keys(bySuffix)) {
			out = fmt.Appendf(out, "%s%s %s %s\n", name, suffix, line.roles, bySuffix[suffix])
		}
	}
	return keyFile(out)
}

// KeyNames returns the names in the text of a file of API keys.
func KeyNames(text []byte) []string { return keyFile(text).names() }
