package table

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/currency"
	"golang.org/x/text/unicode/norm"
)

// A column whose values share one unit holds numbers. A unit is a currency, or a measure such as % or ml. Only the
// measures listed here count, because the letters in 4K, 5G, 1080p, 90s and 2XL are part of a name.

const (
	// UnitGuess is the Flag of the Guess that records a column's unit. Its Scope is the column's name.
	UnitGuess = "unit"
	// UnitsOmitted is the key in Options.Earlier that is set if earlier files had more units than could be recorded.
	UnitsOmitted = "omitted-units"
)

var (
	// anyCaseMeasures maps the lower-case spellings of a measure to its usual symbol.
	anyCaseMeasures = bySpelling(strings.ToLower,
		"%", "‰", "°C", "°F",
		"mg", "kg", "oz", "lb|lbs",
		"ml", "cl", "dl", "l|ltr", "fl oz|fl. oz.", "gal", "cm³|ccm|cc", "m³|m3",
		"mm", "cm", "km", `in|in.|inch|inches|"`, "yd", "cm²", "m²|m2|qm", "sq ft|sqft",
		"sec", "min|mins", "h|hr|hrs", "km/h", "mph", "rpm",
		"kcal", "kJ", "kW", "kWh", "Wh", "mAh", "hp", "lm", "dB", "Hz", "kHz", "MHz", "GHz",
		"dpi", "px", "pcs|pc",
	)
	// exactMeasures holds the measures that mean something else in another case.
	exactMeasures = bySpelling(strings.Clone,
		"g", "µg", "t", "m", "µm", "nm", "ft", "mi", "ms", "°",
		"V", "W", "mA", "Ah", "Nm", "bar", "psi",
		"kB|KB", "MB", "GB", "TB", "Mbps", "Gbps", "MP",
	)
	// dataSizes are the measures that people search for as written, as in 128GB.
	dataSizes = []string{"kB", "MB", "GB", "TB", "Mbps", "Gbps", "MP"}

	// currencyCodes maps the signs that mean only one currency, but are not its usual sign, to its code.
	currencyCodes = map[string]string{"US$": "USD", "円": "JPY", "元": "CNY", "원": "KRW"}

	// labelName matches the columns whose values are names, even if they look like quantities.
	labelName = regexp.MustCompile(`(?i)(?:title|name)$`)
	// choiceName matches the columns whose values a shopper picks from, where 750 ml may be followed by XL.
	choiceName = regexp.MustCompile(`(?i)(?:size|größe|taille|talla|variant|variation|choice)s?$|(?:^|[^a-z])(?:size|option)|attribute.*value`)
	// measureName matches the columns in which a value such as 500g is no label.
	measureName = regexp.MustCompile(`(?i)weight|volume`)
	// attachedLetter matches the end of a value such as 205H or 32W.
	attachedLetter = regexp.MustCompile(`\d[A-Za-z]$`)
)

// bySpelling maps each of a measure's spellings, which are separated by bars, to the first one.
func bySpelling(key func(string) string, measures ...string) map[string]string {
	symbols := map[string]string{}
	for _, measure := range measures {
		spellings := strings.Split(measure, "|")
		for _, spelling := range spellings {
			symbols[key(spelling)] = spellings[0]
		}
	}
	return symbols
}

// unit is a currency or a measure. The zero value means that a number has neither.
type unit struct {
	symbol    string
	isMeasure bool
}

// kind names u's kind in messages.
func (u unit) kind() string {
	if u.isMeasure {
		return "unit"
	}
	return "currency"
}

// withoutUnit splits b into an amount and its unit, if it has one.
func withoutUnit(b []byte) (amount []byte, _ unit) {
	if amount, sign := withoutCurrency(b); sign != "" {
		return amount, unit{symbol: sign}
	}

	start := bytes.IndexFunc(b, isOutsideAmount)
	if start <= 0 || len(b) > maxTimeLength {
		return b, unit{}
	}

	symbol, ok := exactMeasures[string(b[start:])]
	if !ok {
		symbol, ok = anyCaseMeasures[strings.ToLower(string(b[start:]))]
	}
	if !ok {
		return b, unit{}
	}
	return bytes.TrimSpace(b[:start]), unit{symbol: symbol, isMeasure: true}
}

func isOutsideAmount(r rune) bool {
	return !unicode.IsDigit(r) && !unicode.IsSpace(r) && !strings.ContainsRune(".,'’()+−，．/"+dashes, r)
}

// unitEvidence collects the units of a column's numbers.
type unitEvidence struct {
	unit          // The unit of first.
	first example // A number with a unit.
	other example // A number with a different unit.
	share example // A number such as 0.25 without a unit.

	exceedsOne        bool // A number without a unit is too large for a share.
	hasAttachedLetter bool
}

func (e *unitEvidence) add(line int, text []byte, u unit) {
	e.hasAttachedLetter = e.hasAttachedLetter || u.isMeasure && attachedLetter.Match(text)

	switch {
	case u.symbol == "":
		e.addBare(line, text)
	case e.symbol == "":
		e.unit = u
		e.first.keep(line, text)
	case u != e.unit:
		e.other.keep(line, text)
	}
}

// addBare adds a number without a unit.
func (e *unitEvidence) addBare(line int, text []byte) {
	n, err := strconv.ParseFloat(strings.Replace(string(text), ",", ".", 1), 64)
	switch size := math.Abs(n); {
	case err != nil, size > 1: // Numbers with grouped digits fail to parse.
		e.exceedsOne = true
	case size > 0 && size < 1:
		e.share.keep(line, text)
	}
}

// conflict returns a number that is not in the unit of e.first, if there is one. Beside 5%, the number 0.25 may well
// mean 25%.
func (e *unitEvidence) conflict() example {
	if e.symbol == "%" {
		return e.other.or(e.share)
	}
	return e.other
}

// areLabels reports whether values such as 60W are names or codes in the named column.
func (e *unitEvidence) areLabels(name string) bool {
	switch {
	case !e.isMeasure:
		return false
	case slices.Contains(dataSizes, e.symbol), e.hasAttachedLetter && !measureName.MatchString(name):
		return true
	}
	return codeName.MatchString(name) || labelName.MatchString(name) || choiceName.MatchString(name)
}

// mayGroupByDots reports whether the column has amounts such as 1.299 €, and nothing that shows what the dot means. Such
// amounts are formatted for people, so neither the delimiter nor the file's plain numbers show it.
func (e *evidence) mayGroupByDots() bool {
	return e.units.symbol != "" && e.mark() == 0 && strings.Contains(e.eitherMark.text, ".")
}

// amount returns the number in a cell of a Number column, without the column's unit.
func (c *column) amount(text []byte) ([]byte, error) {
	units := &c.seen.units
	expectsUnit := c.chosen || c.kept || units.symbol != "" || c.seen.values == 0
	if !expectsUnit {
		return text, nil
	}

	amount, u := withoutUnit(text)
	mayMix := c.chosen && !u.isMeasure && !units.isMeasure // --number reads amounts in several currencies.
	switch {
	case u.symbol == "", u == units.unit, mayMix:
	case units.symbol == "":
		units.unit = u
	default:
		return nil, fmt.Errorf("has a different %s from the column's %q", u.kind(), units.symbol)
	}
	return amount, nil
}

// unitGuess returns the Guess that records c's unit.
func (c *column) unitGuess() Guess {
	return Guess{Flag: UnitGuess, Scope: c.Name, Value: c.seen.units.symbol, Given: true}
}

// replacesPercentages reports whether c has numbers such as 0.05, where earlier files had 5%. Other plain numbers, such
// as 20, show that they are percentages too.
func (r *Reader) replacesPercentages(c *column) bool {
	units := &c.seen.units
	areShares := units.share.line > 0 && !units.exceedsOne
	return areShares && r.opts.Earlier[c.unitGuess().Key()] == "%"
}

// addsMeasure reports whether c has values such as 5% or 0.5 kg, where the collection has numbers that came without a
// unit. Those could be 0.05 or 500.
func (r *Reader) addsMeasure(c *column) bool {
	hadNoUnit := r.opts.Earlier[c.unitGuess().Key()] == "" && r.opts.Earlier[UnitsOmitted] == ""
	return c.seen.units.isMeasure && c.hadNumbers && hadNoUnit
}

// checkUnit returns an error if earlier files had another unit in c, because the stored numbers would then be
// incomparable.
func (r *Reader) checkUnit(c *column) error {
	if c.Type != Number || c.chosen {
		return nil
	}

	units, earlier := &c.seen.units, r.opts.Earlier[c.unitGuess().Key()]
	hasOtherUnit := units.symbol != "" && earlier != "" && !isSameUnit(units.symbol, earlier)

	at, conflict := units.first, fmt.Sprintf("earlier files had the unit %q", earlier)
	switch {
	case hasOtherUnit:
	case r.replacesPercentages(c):
		at = units.share
	case r.addsMeasure(c):
		conflict = "its earlier values had no unit"
	default:
		return nil
	}

	return fmt.Errorf("line %d: column %q has %s, but %s; convert the values, or pass --number %s to store them as they are",
		at.line, c.Name, excerpt([]byte(at.text)), conflict, flagValue(c.Name))
}

// isSameUnit reports whether a and b may be spellings of one unit, like PLN and zł. A sign such as kr fits several currencies.
func isSameUnit(a, b string) bool {
	codeA, signA := codeAndSign(a)
	codeB, signB := codeAndSign(b)
	if codeA != "" && codeB != "" {
		return codeA == codeB
	}
	return signA == signB
}

// codeAndSign returns the ISO 4217 code of a unit, if it identifies one currency, and its shortest sign.
func codeAndSign(symbol string) (code, sign string) {
	symbol = strings.TrimSuffix(norm.NFKC.String(symbol), ".")
	known, err := currency.ParseISO(cmp.Or(currencyCodes[symbol], symbol))
	if err != nil {
		return "", symbol
	}
	return known.String(), fmt.Sprint(currency.NarrowSymbol(known))
}
