package systemd

import "strings"

// EscapeValue escapes a double-quoted value in an EnvironmentFile.
func EscapeValue(value string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`).Replace(value)
}
