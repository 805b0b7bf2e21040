package ssh

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// split splits command into words. Single and double quotes protect spaces. A backslash is an ordinary
// character, so that Windows paths work. Error messages are worded to follow the command, as in "has an
// unterminated quote".
//
// These are not a shell's rules, and hosts.json stores commands that rely on them, so a shell parser cannot
// replace this function.
func split(command string) ([]string, error) {
	var words []string
	var word strings.Builder
	var quote rune
	inWord := false

	for _, c := range command {
		switch {
		case unicode.IsControl(c) && !unicode.IsSpace(c):
			return nil, errors.New("contains a control character")
		case c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '\'' || c == '"':
			quote = c
			inWord = true
		case strings.ContainsRune("|&;<>()$`", c):
			return nil, fmt.Errorf("contains %q, but is not run by a shell; expected a program and its arguments, so put anything else in a script", c)
		case !unicode.IsSpace(c):
			word.WriteRune(c)
			inWord = true
		case inWord:
			words = append(words, word.String())
			word.Reset()
			inWord = false
		}
	}

	if quote != 0 {
		return nil, errors.New("has an unterminated quote")
	}
	if inWord {
		words = append(words, word.String())
	}
	if len(words) == 0 || words[0] == "" {
		return nil, errors.New("does not specify a program")
	}
	return words, nil
}
