package credential

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// KeyFile is the text of an API key file, with LF line endings.
type KeyFile string

// KeyFileOf returns content as a KeyFile, normalizing its encoding and line endings.
func KeyFileOf(content []byte) KeyFile { return KeyFile(keyfile.Text(content)) }

// keyLine is a line of the form NAME ROLES KEY.
type keyLine struct{ name, suffix, roles, secret string }

// unnamed is the name that members report for a key whose line contains only a secret.
const unnamed = "unnamed"

// parseKeyLine parses one line of a key file. It returns false for a comment, or a blank or malformed line.
// An unnamed key has all roles.
func parseKeyLine(text string) (keyLine, bool) {
	fields := strings.Fields(text)
	if len(fields) == 1 && !strings.HasPrefix(fields[0], "#") {
		var roles []string
		for _, role := range auth.Roles() {
			roles = append(roles, string(role))
		}
		return keyLine{name: unnamed, roles: strings.Join(roles, ","), secret: fields[0]}, true
	}
	if len(fields) != 3 {
		return keyLine{}, false
	}

	name, suffix := auth.CutKeySuffix(fields[0])
	return keyLine{name: name, suffix: suffix, roles: fields[1], secret: fields[2]}, auth.IsKeyName(name)
}

func (f KeyFile) lines() (lines []keyLine) {
	for text := range strings.Lines(string(f)) {
		if line, ok := parseKeyLine(text); ok {
			lines = append(lines, line)
		}
	}
	return lines
}

// Names returns the sorted names of the named keys, without rotation suffixes.
func (f KeyFile) Names() (names []string) {
	for _, line := range f.lines() {
		if line.name != unnamed {
			names = append(names, line.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Secrets returns the named key's secrets, indexed by suffix: "", auth.NextSuffix or auth.OldSuffix.
func (f KeyFile) Secrets(name string) map[string]string {
	secrets := map[string]string{}
	for _, line := range f.lines() {
		if line.name == name {
			secrets[line.suffix] = line.secret
		}
	}
	return secrets
}

// Has reports whether f contains a key with the given secret.
func (f KeyFile) Has(secret string) bool {
	return slices.ContainsFunc(f.lines(), func(line keyLine) bool { return line.secret == secret })
}

// WithRoles returns the name and secret of the first key that has all the given roles. found is false if
// there is none.
func (f KeyFile) WithRoles(roles ...auth.Role) (name, secret string, found bool) {
	for _, line := range f.lines() {
		lacks := func(role auth.Role) bool { return !slices.Contains(strings.Split(line.roles, ","), string(role)) }
		if !slices.ContainsFunc(roles, lacks) {
			return line.name, line.secret, true
		}
	}
	return "", "", false
}

// With returns f with the named key's lines replaced by one line per entry in bySuffix. The new lines take
// the position and roles of the key's first line. Other lines are unchanged.
func (f KeyFile) With(name string, bySuffix map[string]string) KeyFile {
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
	return KeyFile(out)
}

// Intersect returns f with only the secrets, roles and collections that are also in other. It preserves
// comments.
func (f KeyFile) Intersect(other KeyFile) KeyFile {
	permitted := map[string][]string{}
	for _, line := range other.lines() {
		permitted[line.secret] = line.roleList()
	}

	shared := f.mapRoles(func(line keyLine) []string { return commonRoles(line.roleList(), permitted[line.secret]) })
	return shared.withoutLoneSuffixes()
}

// withoutLoneSuffixes removes the rotation suffix from each secret whose counterpart is gone.
func (f KeyFile) withoutLoneSuffixes() KeyFile {
	for _, name := range f.Names() {
		secrets := f.Secrets(name)
		if len(secrets) == 1 && secrets[""] == "" {
			f = f.With(name, map[string]string{"": secrets[auth.NextSuffix] + secrets[auth.OldSuffix]})
		}
	}
	return f
}
