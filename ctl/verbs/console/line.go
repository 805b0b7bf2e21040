package console

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/tui/words"
)

// splitLine splits line into words using shell quoting rules. It rejects syntax that only a shell could
// evaluate, so that a line never means one thing in the console and another in a terminal.
func splitLine(line string) ([]string, error) {
	var all []string
	var word strings.Builder
	var quote rune // the open quote character, or 0
	begun, escaped := false, false
	for _, r := range line {
		switch {
		case escaped:
			if quote == '"' && !strings.ContainsRune("\"\\$`", r) {
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			escaped = false
		case quote != 0 && r == quote:
			quote = 0
		case quote == '\'':
			word.WriteRune(r)
		case r == '\\':
			begun, escaped = true, true
		case r == '$' || r == '`' || quote == 0 && (strings.ContainsRune("|&;<>()\n", r) || !begun && (r == '#' || r == '~')):
			return nil, fmt.Errorf("%q needs a shell, which the console does not use; put it in single quotes to pass it literally", r)
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			begun, quote = true, r
		case r != ' ' && r != '\t':
			begun = true
			word.WriteRune(r)
		case begun:
			all, begun = append(all, word.String()), false
			word.Reset()
		}
	}
	switch {
	case quote != 0:
		return nil, fmt.Errorf("the closing %c is missing", quote)
	case escaped:
		return nil, errors.New("the line ends with a backslash")
	case begun:
		all = append(all, word.String())
	}
	return all, nil
}

// joinLine is the inverse of splitLine. It quotes as little as it can.
func joinLine(args []string) string {
	quoted := make([]string, len(args))
	for i, arg := range args {
		rest := strings.TrimLeft(arg, "-")
		dashes := arg[:len(arg)-len(rest)]
		switch name, value, has := strings.Cut(rest, "="); {
		case dashes != "" && rest == "":
			quoted[i] = arg
		case dashes != "" && has && words.Quote(name) == name:
			quoted[i] = dashes + name + "=" + words.Quote(value)
		default:
			quoted[i] = dashes + words.Quote(rest)
		}
	}
	return strings.Join(quoted, " ")
}
