package doctor

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// Claim summarizes the finding in a short sentence.
func (f Finding) Claim() string {
	if f.name != "" {
		return fillIn(Named(f.Check).named, f) + "."
	}
	return claim(f) + "."
}

// Sentence is like Claim, but includes the supporting detail.
func (f Finding) Sentence() string {
	text := claim(f)
	detail := strings.TrimSuffix(f.Detail, ".")
	passed := f.OK != nil && *f.OK
	switch full := Named(f.Check).full; {
	case detail == "", passed && f.brief:
	case passed && full != "":
		text = fillIn(full, f)
	case passed && f.Measured == nil: // The check does not apply to this cluster, and the detail says why.
		text = capital(detail)
	default:
		text += ": " + detail
	}
	if strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}

// Bound describes the values that pass, such as "at most 500ms". It is empty if the check passes only with a
// count of zero.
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

// numberForms matches {singular|plural} in a message template.
var numberForms = regexp.MustCompile(`\{([^{}|]*)\|([^{}]*)\}`)

// fillIn expands the placeholders in text with values from f.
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

// Quantity formats a finding's value or limit in the given unit.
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

// capital capitalizes text, which must start with an ASCII character.
func capital(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
