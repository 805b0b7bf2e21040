package filter

import (
	"regexp"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Kinds is a bitmask of scalar kinds. Members exchange it as a number, so the bit assignments must not
// change.
type Kinds uint8

// The kinds that conditions distinguish.
const (
	Numbers    Kinds = 1 << iota // including numeric strings
	Times                        // including dates
	Texts                        // strings that are neither numbers nor timestamps
	DigitTexts                   // Texts that start with a number, such as "12 kg" or "-5%"
	Booleans

	AllKinds = Numbers | Times | Texts | Booleans
)

// kindSpans holds the abbreviation range of each kind.
var kindSpans = []struct {
	kind      Kinds
	low, high value.Abbreviation
}{
	{Numbers, value.KindNumber.Lowest(), value.KindNumber.Highest()},
	{Times, value.KindTime.Lowest(), value.KindTime.Highest()},
	{Texts, value.KindText.Lowest(), value.KindText.Highest()},
	{DigitTexts, value.AbbreviateText("0"), value.AbbreviateText(":") - 1},
	{DigitTexts, value.AbbreviateText("-0"), value.AbbreviateText("-:") - 1},
	{Booleans, value.KindBool.Lowest(), value.KindBool.Highest()},
}

// Has reports whether k includes the kind of the scalar abbreviated as a.
func (k Kinds) Has(a value.Abbreviation) bool { return k.Overlaps(a, a) }

// kindsOf returns the kinds that include the scalar abbreviated as a.
func kindsOf(a value.Abbreviation) (kinds Kinds) {
	for _, span := range kindSpans {
		if span.low <= a && a <= span.high {
			kinds |= span.kind
		}
	}
	return kinds
}

// Overlaps reports whether any abbreviation in [low, high] belongs to a kind in k.
func (k Kinds) Overlaps(low, high value.Abbreviation) bool {
	for _, span := range kindSpans {
		if k&span.kind != 0 && low <= span.high && span.low <= high {
			return true
		}
	}
	return false
}

// Kinds returns the kinds of scalars for which c, which must not be a group, makes sense. Other kinds satisfy
// c only by an accident of byte order: every timestamp sorts below the bound "yesterday".
func (c Condition) Kinds() (kinds Kinds) {
	if c.Any {
		return AllKinds
	}
	for _, v := range c.Values {
		kinds |= kindsEqualTo(v)
	}
	for _, r := range c.Ranges {
		kinds |= r.kinds()
	}
	return kinds
}

// kindsEqualTo returns the kinds of scalars that can equal literal.
func kindsEqualTo(literal string) Kinds {
	switch kind := value.Read(literal).Kind; {
	case kind == value.KindNumber:
		return Numbers
	case kind == value.KindTime:
		return Times
	case isBoolean(literal):
		return Booleans | Texts
	}
	return Texts
}

func isBoolean(text string) bool { return text == "true" || text == "false" }

// beginningOfTime matches the bounds that can meaningfully be compared bytewise with a timestamp: an empty
// bound, up to four digits of a year, or anything that starts with a year and a hyphen.
var beginningOfTime = regexp.MustCompile(`^(\d{0,4}$|\d{4}-)`)

func (r Range) kinds() Kinds {
	switch x := r.interval(); {
	case x.years:
		return Numbers | DigitTexts | Times
	case x.numeric:
		return Numbers | DigitTexts
	case beginningOfTime.MatchString(r.From) && beginningOfTime.MatchString(r.To):
		return Texts | Times
	}
	return Texts
}
