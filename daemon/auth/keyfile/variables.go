package keyfile

import (
	"fmt"
	"regexp"
	"strings"
)

// VariablesFile is the environment file, next to the topology file, that tidald.service and "tidalctl start"
// load for tidald.
const VariablesFile = "tidald.env"

var assignment = regexp.MustCompile(`^([A-Za-z_]\w*)\s*=\s*(?:"([^"\\]*)"|'([^']*)'|([^"'\\][^\\]*))?$`)

// AddVariables adds the NAME=VALUE lines of an environment file to env. It rejects systemd's escapes and
// continuation lines rather than interpreting them differently. Errors never include values, which may be
// secrets.
func AddVariables(text []byte, env map[string]string) error {
	for number, line := range Lines(text) {
		if strings.HasPrefix(line, ";") {
			continue
		}

		parts := assignment.FindStringSubmatch(line)
		if parts == nil {
			return fmt.Errorf("line %d is not NAME=VALUE; quotes may enclose the value, and a backslash needs single quotes", number)
		}
		env[parts[1]] = parts[2] + parts[3] + parts[4]
	}
	return nil
}
