package doctor

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/tui/words"
)

// Claim says in a short sentence what the check has found.
func (f Finding) Claim() string {
	if f.name != "" {
		return fillIn(Named(f.Check).named, f) + "."
	}
	return claim(f) + "."
}

// Sentence is Claim with the evidence of the finding.
func (f Finding) Sentence() string {
	text := claim(f)
	detail := strings.TrimSuffix(f.Detail, ".")
	passed := f.OK != nil && *f.OK
	switch full := Named(f.Check).full; {
	case detail == "", passed && f.brief:
	case passed && full != "":
		text = fillIn(full, f)
	case passed && f.Measured == nil: // The cluster lacks what the check is about, and the detail says so.
		text = capital(detail)
	default:
		text += ": " + detail
	}
	if strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}

// Bound says which values pass, such as "at most 500ms". It is empty for a check that only counts what must not be there.
func (f Finding) Bound() string {
	switch {
	case f.Least:
		return "at least " + Quantity(&f.Limit, f.Unit)
	case f.Limit > 0:
		return "at most " + Quantity(&f.Limit, f.Unit)
	}
	return ""
}

func claim(f Finding) string {
	w := Named(f.Check)
	switch {
	case f.OK == nil:
		return "Whether " + cmp.Or(w.asks, w.holds) + " is unknown"
	case f.Bad() && f.Measured == nil && w.absent != "":
		return w.absent
	case f.Bad():
		return fillIn(cmp.Or(w.fails, w.Title), f)
	case f.Measured != nil && *f.Measured != 0 && w.passes != "":
		return fillIn(w.passes, f)
	}
	return capital(w.holds)
}

// numberForms matches {one|many} in a wording.
var numberForms = regexp.MustCompile(`\{([^{}|]*)\|([^{}]*)\}`)

// fillIn replaces the parts of a wording that stand in braces.
func fillIn(text string, f Finding) string {
	many := f.Measured != nil && *f.Measured != 1
	if strings.Contains(text, "{members}") {
		many = len(f.Members) > 1
	}
	form := "$1"
	if many {
		form = "$2"
	}
	text = numberForms.ReplaceAllString(text, form)

	members := cmp.Or(strings.Join(f.Members, " and "), "1 member")
	if len(f.Members) > 2 {
		members = words.Plural(len(f.Members), "member")
	}
	return strings.NewReplacer("{members}", members, "{value}", Quantity(f.Measured, f.Unit), "{name}", f.name, "{detail}", f.Detail).Replace(text)
}

// Quantity prints a value or a limit of a finding.
func Quantity(n *int64, unit string) string {
	switch {
	case n == nil:
		return words.Unknown
	case unit == Percent:
		return fmt.Sprintf("%d%%", *n)
	case unit == MS && *n == 0:
		return "0ms"
	case unit == MS && *n > 0:
		return words.AgeOf(n)
	case *n < 0:
		return fmt.Sprint(*n)
	}
	return words.Count(uint64(*n))
}

// capital capitalizes a text of this package, which begins with an ASCII character.
func capital(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
