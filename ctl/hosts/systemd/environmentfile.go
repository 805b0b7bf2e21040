package systemd

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// WithVariables sets values in text, the contents of an EnvironmentFile, and returns the result. Other lines,
// such as bucket credentials, are preserved.
func WithVariables(text string, values map[string]string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(line, "=")
		if _, replaced := values[strings.TrimSpace(name)]; !replaced {
			out.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}

	for _, name := range slices.Sorted(maps.Keys(values)) {
		out.WriteString(name + "=" + quotedValue(values[name]) + "\n")
	}
	return out.String()
}

var plainValue = regexp.MustCompile(`^[\w/:.,=@-]*$`)

func quotedValue(value string) string {
	switch {
	case plainValue.MatchString(value):
		return value
	case !strings.Contains(value, "'"):
		return "'" + value + "'"
	}
	return `"` + EscapeValue(value) + `"`
}

// EscapeValue escapes a double-quoted value in an EnvironmentFile.
func EscapeValue(value string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`).Replace(value)
}
