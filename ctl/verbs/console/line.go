package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/shell"
	"mvdan.cc/sh/v3/syntax"
)

var errNeedsShell = errors.New("the console does not use a shell; put special characters in single quotes to pass them literally")

// splitLine splits line into words using shell quoting rules. It rejects syntax that only a shell could
// evaluate, so that a line never means one thing in the console and another in a terminal.
func splitLine(line string) ([]string, error) {
	if strings.ContainsAny(line, "\n\r\x00") {
		return nil, errors.New("the line contains a control character")
	}

	// A comment or a trailing backslash swallows what follows it, so an extra word reveals both.
	extended := line + " ."
	var last string
	for word, err := range syntax.NewParser().WordsSeq(strings.NewReader(extended)) {
		if err != nil {
			return nil, fmt.Errorf("%w; %w", err, errNeedsShell)
		}
		last = extended[word.Pos().Offset():]
		if last[0] == '~' || slices.ContainsFunc(word.Parts, isExpansion) {
			return nil, fmt.Errorf("%q needs expansion, but %w", extended[word.Pos().Offset():word.End().Offset()], errNeedsShell)
		}
	}
	if last != "." {
		return nil, fmt.Errorf("the line ends with a comment or a backslash, but %w", errNeedsShell)
	}

	return shell.Split(line)
}

// isExpansion reports whether a shell would replace part, as it does with a variable.
func isExpansion(part syntax.WordPart) bool {
	switch part := part.(type) {
	case *syntax.Lit, *syntax.SglQuoted:
		return false
	case *syntax.DblQuoted:
		return part.Dollar || slices.ContainsFunc(part.Parts, isExpansion)
	}
	return true
}
