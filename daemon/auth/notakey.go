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
		`(?://+|;+|/\*+|<!--|\|)` + words + `(?:\*+/|-->|\|)?)$`) // a comment of another language, or one cell
	remark = regexp.MustCompile(`^(?:https?://.*|` + words + `@` + words + `\.[a-z]{2,4}|\d{4}-\d\d-\d\d[T_]\d\d:\d\d[0-9:.+Z-]*)$`)
)

// notAKey says what a field in the place of a key plainly is instead; empty: it may be a key. alone reports that the line has no
// other field.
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

// isTableRow reports whether a line without blanks has three cells or more, and either a role or the titles of columns in them.
func isTableRow(line string) bool {
	cells := strings.FieldsFunc(strings.ToLower(line), func(c rune) bool { return strings.ContainsRune(`,;|"`, c) })
	has := func(names ...string) bool {
		return slices.ContainsFunc(cells, func(c string) bool { return slices.Contains(names, c) })
	}
	isRole := func(c string) bool { return slices.Contains(Roles(), Role(c)) }
	return len(cells) >= 3 && (slices.ContainsFunc(cells, isRole) || has("name", "role", "roles") && has("key", "secret", "token"))
}
