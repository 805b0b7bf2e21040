package table

import (
	"bytes"
	"regexp"
)

// Product codes such as 2E10 and 116 408 also parse as numbers, so the column's name and other values decide
// how they are read.

var (
	codeSpelling = regexp.MustCompile(`^(?:\d+[eE]\d+|\d{1,3}(?: \d{3})+)$`)
	codeName     = regexp.MustCompile(`(?i:code|nummer|(?:^|[ _.-])(?:id|sku|ean|upc|gtin|isbn|mpn|ref|reference|no|nr|number|zip|phone|article|part|model))$|[a-z](?:Id|No|Number)$`)
	quantityName = regexp.MustCompile(`(?i)price|preis|prix|cost|amount|total|salary|revenue|quantity|mileage|population`)
)

// mayBeCode reports whether text has the form 2E10 or 116 408.
func mayBeCode(text []byte) bool { return bytes.ContainsAny(text, " eE") && codeSpelling.Match(text) }

// codeEvidence collects evidence on whether a column's numbers are really codes.
type codeEvidence struct {
	first     example // A number that may be a code.
	measured  bool    // Some number has a sign or decimal mark, which codes do not.
	exponent  bool    // A number is spelled like 2E10.
	ungrouped bool    // A number has five digits or more without spaces.
	unround   bool    // A number with spaces does not end in 0.
	// The lengths of the shortest and longest numbers.
	shortest, longest int
}

func (e *codeEvidence) add(line int, text []byte) {
	if e.longest == 0 {
		e.shortest = len(text)
	}
	e.shortest, e.longest = min(e.shortest, len(text)), max(e.longest, len(text))
	switch {
	case countDigits(text) == len(text):
		e.ungrouped = e.ungrouped || len(text) >= 5
	case mayBeCode(text):
		e.first.keep(line, text)
		e.exponent = e.exponent || bytes.IndexByte(text, ' ') < 0
		e.unround = e.unround || text[len(text)-1] != '0'
	default:
		e.measured = true
	}
}

// areCodes reports whether the numbers in the named column are probably identifiers rather than quantities.
func (e *codeEvidence) areCodes(name string) bool {
	mayBe := !e.measured && !quantityName.MatchString(name)
	oneWidth := e.shortest == e.longest && e.shortest >= len("116 408")
	return e.first.line > 0 && (codeName.MatchString(name) || mayBe && (e.exponent || e.ungrouped || oneWidth && e.unround))
}

// rejects reports whether text is a code and so invalid in a numeric column. That can happen beyond the
// look-ahead, or if the type was kept from earlier imports.
func (e *codeEvidence) rejects(name string, text []byte) bool {
	return mayBeCode(text) && (codeName.MatchString(name) || e.areCodes(name) || !e.measured && e.first.line == 0 && !quantityName.MatchString(name))
}
