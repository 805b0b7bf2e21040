package reach

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// split returns the words of a command. Single and double quotes keep spaces within a word. A backslash is an ordinary character, as
// in a path on Windows. The text of an error continues a sentence that begins with the command.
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
