package keyfile

import (
	"fmt"
	"regexp"
	"strings"
)

// VariablesFile is the file beside a topology file from which tidald.service and "tidalctl start" take variables for tidald.
const VariablesFile = "tidald.env"

var assignment = regexp.MustCompile(`^([A-Za-z_]\w*)\s*=\s*(?:"([^"\\]*)"|'([^']*)'|([^"'\\][^\\]*))?$`)

// AddVariables adds the lines NAME=VALUE of an environment file to env. It refuses the escapes and continued lines that systemd also
// has, instead of reading them differently. Its errors contain no value, which may be a secret.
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
