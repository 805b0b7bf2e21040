package filter

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An unquoted string may contain almost anything, so another engine's filter syntax would be read as a name
// or value that matches nothing. The patterns in this file detect such syntax. They are narrow, because
// "Alien (1979)", "Law and Order" and "A*" are ordinary values. Any filter that a release has accepted must
// stay valid, so new patterns may apply only inside groups.

const (
	joinHint = "separate conditions that must all hold with commas, and alternative values with |, as in genre:Drama|Crime,rating:7..; " +
		"join alternative conditions with OR"
	negateHint = "negate a condition with a minus, as in -genre:Drama"
	rangeHint  = "write a range as 7..9, 7.. or ..9, and a comparison as rating>7"
	orQuote    = "; if it is meant as text, put it in double quotes"

	namePattern = `-?[\pL_][\pL\pN_.-]*`
)

// mistake describes syntax that Parse rejects. The error points to the pattern's first capture group.
type mistake struct {
	pattern *regexp.Regexp
	hint    string
}

var (
	nameMistakes = []mistake{
		{regexp.MustCompile(`^(!|NOT\s|not\s)`), negateHint},
		{regexp.MustCompile(`^([({+']|AND\s|OR\s|&&)`), joinHint},
		{regexp.MustCompile(`\s(AND|OR|NOT|IN|TO|EXISTS|IS|LIKE|BETWEEN|CONTAINS)(?:\s|$)`), joinHint},
		{regexp.MustCompile(`([\[\]])`), "name an attribute or a path, as in tags:new or brand.name:Acme"},
		{regexp.MustCompile(`^(_exists_|_missing_)$`), "write genre:* for items with a value, and -genre:* for the others"},
	}
	valueMistakes = []mistake{
		{regexp.MustCompile(`^(!=?|NOT\s)[^!]`), negateHint},
		{regexp.MustCompile(`^(==?|~)[^=~]`), "write the value directly after the colon, as in genre:Drama, or compare with >= or <="},
		{regexp.MustCompile(`^([\[{]).*\s(?:TO|to)\s`), rangeHint},
		{regexp.MustCompile(`\s(TO)\s+[-\d*]`), rangeHint},
		{regexp.MustCompile(`^-?[\d.]+\s*(<=?|>=?)\s*-?\d`), rangeHint},
		{regexp.MustCompile(`^(\$?(?:gte?|lte?|eq|ne|in):)`), rangeHint},
		{regexp.MustCompile(`^([(\[{])(?:[^)\]}]*|.*[)\]}])$`), joinHint},
		{regexp.MustCompile(`\s(AND|OR|NOT)\s`), joinHint},
		{regexp.MustCompile(`(&&)`), joinHint},
		{regexp.MustCompile(`\s(and|or)\s+` + namePattern + `\s*(?:[:<>=]|!=)`), joinHint},
		{regexp.MustCompile(`[\s;&](` + namePattern + `:)[^\s/]`), joinHint},
		{regexp.MustCompile(`[\s;&](` + namePattern + `\s*[<>]=?)\s*-?\d`), joinHint},
		{regexp.MustCompile(`^(').*'$`), "strings must be in double quotes"},
		{regexp.MustCompile(`^[^*]*\pL[^*]{2,}(\*)$`), "filters match whole values; search for words with q"},
		{regexp.MustCompile(`^(\*)\pL[^*]{2,}\*?$`), "filters match whole values; search for words with q"},
	}
	// Checks inside groups can be stricter, because filters that predate groups are unaffected.
	groupMistakes = []mistake{
		{regexp.MustCompile(`\S\s+(OR$|or\s)`), "join whole conditions with OR in capitals, and values with |"},
		{regexp.MustCompile(`\pZ(OR)\pZ+` + namePattern + `[:<>]`), "use ordinary spaces around OR, not non-breaking spaces"},
	}
	boundMistakes = []mistake{
		{regexp.MustCompile(`([<>=])`), rangeHint},
		{regexp.MustCompile(`^(\*)$`), rangeHint},
		{regexp.MustCompile(`^(now)(?:$|\s*[-+/ ]\s*\d)`), "write a timestamp as 2026-01-31T12:00:00Z"},
		{regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:[\d:.]+( \d\d:\d\d)$`), "write the + of a time zone as %2B in a URL"},
		{regexp.MustCompile(`^-?\d+(?:\.\d+)?\s*([)\]};]|\s(?:and|or)\s)`), joinHint},
	}
	orCondition    = regexp.MustCompile(`^OR[^,|]*[:<>]`)
	plainName      = regexp.MustCompile(`^[\pL_][\pL\pN_.-]*$`)
	otherCondition = regexp.MustCompile(`^(` + namePattern + `)(?::[^\s/]|[<>]=?-?\d)`)
)

// find returns an error for the first mistake that matches t. Quoted tokens never match.
func find(mistakes []mistake, t token) error {
	if t.quoted {
		return nil
	}
	for _, m := range mistakes {
		if at := m.pattern.FindStringSubmatchIndex(t.text); at != nil {
			return &Error{t.at + at[2], fmt.Sprintf("%q is not understood here", strings.TrimSpace(t.text[at[2]:at[3]])), m.hint + orQuote}
		}
	}
	return nil
}

func foreignName(t token) error { return find(nameMistakes, t) }

// foreignValue checks t, the next value or bound of c, for another engine's syntax.
func foreignValue(t token, c *Condition) error {
	if t.text == "null" && !t.quoted {
		return &Error{t.at, `"null" is not understood here`, nullHint(c) + orQuote}
	}
	if err := find(valueMistakes, t); err != nil {
		return err
	}
	// In genre:Drama|year:1994 the bar is meant to join conditions, but not in tag:size:S|size:M.
	if m := otherCondition.FindStringSubmatch(t.text); m != nil && !t.quoted && len(c.Values)+len(c.Ranges) > 0 &&
		!slices.ContainsFunc(c.Values, func(v string) bool { return strings.Contains(v, ":") }) {
		return &Error{t.at, fmt.Sprintf("a condition on %q among the values of %q", m[1], c.Attribute),
			"| separates values of one attribute, and OR separates conditions, as in genre:Drama|Crime OR year:1994" + orQuote}
	}
	return nil
}

// nullHint suggests what to write instead of comparing c's attribute with null.
func nullHint(c *Condition) string {
	name := c.Attribute
	if !plainName.MatchString(name) {
		name = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `"`
	}
	if c.Not {
		return "write " + name + ":* for items with a value"
	}
	return "write -" + name + ":* for items without a value"
}

func checkBound(t token) error {
	if t.quoted && t.text == "" {
		return &Error{t.at, "an empty bound", rangeHint}
	}
	return find(boundMistakes, t)
}
