package auth

import (
	"regexp"
	"slices"
	"strings"
)

// A line with one field is a key with all roles, so a heading in the key file would be a password that anyone can guess. The
// patterns here match only ordinary words within decoration, and rows of tables. A random key matches none of them,
// whichever punctuation it has, and neither does a passphrase of plain words, which cannot be told from a heading.
const (
	word  = `(?:(?:[A-Z]?[a-z]{2,}|[A-Z]{2,})+[0-9]*|[0-9]+|[a-zA-Z][0-9]*)`
	words = word + `(?:[-_./:,&']+` + word + `)*`
)

var (
	noLetterOrDigit = regexp.MustCompile(`^[^A-Za-z0-9]*$`)
	bracketed       = regexp.MustCompile(`^(?:\[+` + words + `\]+|<+/?` + words + `/?>+|\$?\{+` + words + `\}+|\(` + words + `\)):?$`)
	decorated       = regexp.MustCompile(`^(?:` +
		`[-=*_~+]{2,}` + words + `:?[-=*_~+]{2,}|[-=*]{3,}` + words + `|` + // ==clients==
		words + `:|` + // clients:
		`(?://+|;+|/\*+|<!--|\|)` + words + `(?:\*+/|-->|\|)?)$`) // another language's comment syntax, or a table cell
	remark = regexp.MustCompile(`^(?:https?://.*|` + words + `@` + words + `\.[a-z]{2,4}|\d{4}-\d\d-\d\d[T_]\d\d:\d\d[0-9:.+Z-]*)$`)
)

// notAKey describes what field is if it is clearly not a key, and returns "" otherwise. alone means that it
// is the only field on its line.
func notAKey(field string, alone bool) string {
	if what := placeholder(field); what != "" {
		return what
	}
	switch {
	case noLetterOrDigit.MatchString(field):
		return "a line of punctuation"
	case bracketed.MatchString(unquoted(field)):
		return "a heading or a placeholder"
	case !alone:
		return ""
	case decorated.MatchString(field):
		return "a heading or a comment"
	case remark.MatchString(field):
		return "an address or a date"
	case strings.HasPrefix(field, EnvKey+"="):
		return "a variable assignment"
	case isTableRow(field):
		return "a table row whose columns are not separated by spaces"
	}
	return ""
}

// isTableRow reports whether line, which has no spaces, consists of three or more cells that include a role
// or column headings.
func isTableRow(line string) bool {
	cells := strings.FieldsFunc(strings.ToLower(line), func(c rune) bool { return strings.ContainsRune(`,;|"`, c) })
	has := func(names ...string) bool {
		return slices.ContainsFunc(cells, func(c string) bool { return slices.Contains(names, c) })
	}
	isRole := func(c string) bool { return slices.Contains(Roles(), Role(c)) }
	return len(cells) >= 3 && (slices.ContainsFunc(cells, isRole) || has("name", "role", "roles") && has("key", "secret", "token"))
}
