package table

import (
	"bytes"
	"regexp"
)

// Barcodes, postal codes and ids consist of digits, but are not quantities. They are stored as text, so that a search
// finds them and a leading zero survives. pandas writes them as floats, such as 12901.0, if their column has a gap.

const (
	// exactFloatDigits is the number of decimal digits that a float64 always represents exactly.
	exactFloatDigits = 15
	// minCodeDigits tells an article number from a track number, if only codeName matches the column.
	minCodeDigits = 5
	// minBarcodes is the number of distinct values from which valid check digits are unlikely to be a coincidence.
	minBarcodes = 4
)

var (
	// identifierName matches the columns whose numbers are codes, however short they are.
	identifierName = regexp.MustCompile(`(?i:code|(?:^|[^a-z])(?:ean|gtin|upc|isbn|issn|pzn|sku|mpn|zip|plz|phone)[ _-]?\d*)$|` +
		`[a-z](?:Ean|EAN|Gtin|GTIN|Upc|UPC|Isbn|ISBN|Sku|SKU)\d*$`)
	// countName matches names such as "units per SKU" and "lines of code".
	countName = regexp.MustCompile(`(?i)[ _-](?:per|of|by)[ _-]`)
)

// digitEvidence counts the cells of a column that could be codes.
type digitEvidence struct {
	integers int // Cells that consist of digits, with or without a final ".0".
	rounded  int // Cells such as 4.00638E+12, which a spreadsheet makes of long integers.
	barcodes int // The integers that are valid GTINs.

	hasShort    bool    // An integer has fewer than minCodeDigits digits.
	hasFraction bool    // A cell such as 1.1 shows that the .0 in 1.0 is meant.
	float       example // An integer with ".0" in a delimited file.
}

func (e *digitEvidence) add(line int, c *cell, text []byte) {
	n := countDigits(text)
	digits, rest := text[:n], text[n:]

	switch {
	case n == 0:
	case len(rest) == 0 || string(rest) == ".0":
		e.integers++
		e.hasShort = e.hasShort || n < minCodeDigits
		if isGTIN(digits) {
			e.barcodes++
		}
		if len(rest) > 0 && c.json == nil {
			e.float.keep(line, text)
		}
	case n == 1 && bytes.Contains(rest, []byte("E+")):
		e.rounded++
	case rest[0] == '.':
		e.hasFraction = true
	}
}

// isGTIN reports whether digits is a UPC, EAN-13 or GTIN-14 with a valid check digit.
func isGTIN(digits []byte) bool {
	if len(digits) < 12 || len(digits) > 14 {
		return false
	}

	sum, weight := 0, 1
	for i := len(digits) - 1; i >= 0; i-- {
		sum += weight * int(digits[i]-'0')
		weight = 4 - weight // The weights alternate between 1 and 3.
	}
	return sum%10 == 0
}

// areDigitCodes reports whether the named column consists of integers that are codes.
func (e *evidence) areDigitCodes(name string) bool {
	d := &e.digits
	switch {
	case e.values == 0 || d.integers+d.rounded < e.values:
		return false
	case d.barcodes == e.values && len(e.distinct.Values) >= minBarcodes:
		return true
	case countName.MatchString(name):
		return false
	case identifierName.MatchString(name):
		return true
	}
	return !d.hasShort && codeName.MatchString(name) && !quantityName.MatchString(name)
}

// dropsFloatZero reports whether a cell such as 12901.0 in a delimited file stands for the integer in c.
func (c *column) dropsFloatZero() bool {
	isIdentifier := c.id || c.holdsCodes && !c.chosen
	return isIdentifier && !c.keepsFloats && !c.seen.digits.hasFraction
}

// floatInteger returns the integer in an id or a code that is written as a float. text is c's trimmed text.
func (c *cell) floatInteger(text []byte) (whole []byte, ok bool) {
	whole, ok = bytes.CutSuffix(text, []byte(".0"))
	if !ok || len(whole) > exactFloatDigits {
		return nil, false
	}
	if c.isJSON() {
		return whole, c.column.id
	}

	isMarkedAsText := c.json != nil || c.literal || c.guarded
	return whole, !isMarkedAsText && isPlainInteger(whole) && c.column.dropsFloatZero()
}

// isPlainInteger reports whether b is a non-negative integer as a program prints it.
func isPlainInteger(b []byte) bool {
	return len(b) > 0 && countDigits(b) == len(b) && (b[0] != '0' || len(b) == 1)
}

// FloatIDs returns some ids of the named column that are written as floats, such as 12901.0, and would lose the ".0".
func (r *Reader) FloatIDs(name string) (ids []string) {
	c := r.findNamed(name)
	if c == nil || !c.id || c.seen.digits.float.line == 0 {
		return nil
	}

	for _, id := range c.seen.distinct.Values {
		text := []byte(id)
		if _, ok := (&cell{column: c, text: text}).floatInteger(text); ok {
			ids = append(ids, id)
		}
	}
	return ids
}

// KeepFloatIDs makes the named column of a delimited file keep ids such as 12901.0 as written. Call it before the
// first Next.
func (r *Reader) KeepFloatIDs(name string) {
	if c := r.findNamed(name); c != nil {
		c.keepsFloats = true
	}
}
