package text

import (
	"slices"
	"strconv"
	"strings"
)

// This file detects timestamps. It is part of analyzer version 4, and must not change. Filters have their own
// parser, which is free to gain new formats.

const (
	// These are the lengths of "2024-01" and of JavaScript's longest date format.
	minTimeBytes, maxTimeBytes = 7, 80
	// minTimeDigits is the number of digits in "May 1, 2024".
	minTimeDigits = 5
	// Numbers outside this range of years are more likely part of a code.
	firstYear, lastYear = 1600, 2199
)

// Words that occur in timestamps. Each is listed before its own prefixes.
var (
	monthNames = strings.Split("january february march april may june july august september october november december "+
		"jan feb mar apr jun jul aug sept sep oct nov dec", " ")
	weekdayNames = strings.Split("monday tuesday wednesday thursday friday saturday sunday mon tue wed thu fri sat sun", " ")
	// zoneNames lists the zones that may follow a time of day. Any other word makes the value ordinary text.
	zoneNames = strings.Split("utc gmt acdt acst aedt aest akdt akst awst bst cdt cest cet cst edt eest eet est hkt hst ist jst kst mdt msk mst "+
		"nzdt nzst pdt pst sast sgt west wet z", " ")
	// neverDates are database placeholders for a missing date.
	neverDates = []string{"0000-00-00", "0001-01-01", "9999-12-31"}
)

// IsTime reports whether all of s is a machine-formatted date or time. A year alone does not count.
func IsTime(s string) bool {
	if len(s) < minTimeBytes || len(s) > maxTimeBytes || countDigits(s) < minTimeDigits {
		return false
	}
	s = strings.ReplaceAll(strings.Trim(s, " "), "\u202f", " ") // JavaScript puts a narrow no-break space before AM and PM.
	if !isASCII(s) || mayBeVersion(s) {
		return false
	}

	t := timeReader{lowerASCII(s)}
	return t.isYearFirst() || t.isYearLast() || t.isInWords() || t.isCompact() || t.isClock() || isMonth(s)
}

// mayBeVersion reports whether s looks like a version number such as 2024.1.2. A machine-formatted date would
// zero-pad the month and day.
func mayBeVersion(s string) bool {
	if strings.Trim(s, "0123456789.") != "" {
		return false
	}
	return slices.ContainsFunc(strings.Split(s, "."), func(part string) bool { return len(part) == 1 })
}

func countDigits(s string) (n int) {
	for i := range len(s) {
		if isDigit(s[i]) {
			n++
		}
	}
	return n
}

// isMonth reports whether s is a month such as 2024-01, as opposed to a season such as 2010-11.
func isMonth(s string) bool {
	if len(s) != len("2024-01") || s[4] != '-' || countDigits(s) != len(s)-1 {
		return false
	}

	year, _ := strconv.Atoi(s[:4]) // Both parts are digits.
	month, _ := strconv.Atoi(s[5:])
	return year >= 1900 && year < 2100 && month >= 1 && month <= 12 && month != (year+1)%100
}

// timeReader holds the unread part of a lower-case string. Methods that match a whole timestamp work on a
// copy. The others consume a prefix and report whether it matched.
type timeReader struct{ rest string }

// isYearFirst matches dates such as 2024-01-15.
func (t timeReader) isYearFirst() bool {
	isDate := t.take(neverDates...) || t.year() && t.dateSign() && t.number(1, 2, 1, 12) && t.dateSign() && t.day()
	return isDate && (t.rest == "" || t.endsInClock())
}

// isYearLast matches dates such as 15.01.2024 and 1/15/2024. A two-digit year requires a time of day, because
// 10/12/14 could be a list of sizes.
func (t timeReader) isYearLast() bool {
	hasDayAndMonth := t.day() && t.dateSign() && t.day() && t.dateSign()
	if !hasDayAndMonth {
		return false
	}
	if t.year() {
		return t.rest == "" || t.endsInClock()
	}
	return t.digits(2) && t.endsInClock()
}

// isInWords matches dates such as "Mon, 15 Jan 2024", "January 15th, 2024" and "Mon Jan 15 10:00:00 +0000
// 2024".
func (t timeReader) isInWords() bool {
	if t.take(weekdayNames...) && !t.gap() {
		return false
	}

	if t.day() {
		if !t.gap() || !t.take(monthNames...) {
			return false
		}
	} else if !t.take(monthNames...) || !t.gap() || !t.day() {
		return false
	}
	t.take("st", "nd", "rd", "th")
	if !t.gap() {
		return false
	}

	if t.year() {
		return t.rest == "" || t.endsInClock()
	}
	return t.clock() && t.take(" ") && t.year() && t.endsInZone()
}

// isCompact matches timestamps such as 20240115T100000Z.
func (t timeReader) isCompact() bool {
	return t.digits(len("20240115")) && t.take("t") && t.digits(len("100000")) && t.endsInZone()
}

// isClock matches times such as 10:00:00. Seconds are required, because 10:00 could be a ratio, a scale or a
// verse.
func (t timeReader) isClock() bool {
	hasSeconds := len(t.rest) >= len("10:00:00") && t.rest[2] == ':' && t.rest[5] == ':'
	return hasSeconds && t.clock() && t.rest == ""
}

func (t *timeReader) endsInClock() bool {
	return t.take("t", " at ", ", ", " ") && t.clock() && t.rest == ""
}

func (t *timeReader) endsInZone() bool {
	t.zone()
	return t.rest == ""
}

// clock consumes a time of day and its zone.
func (t *timeReader) clock() bool {
	hasMinutes := t.number(1, 2, 0, 24) && t.take(":") && t.number(2, 2, 0, 59)
	if !hasMinutes || t.take(":") && !t.number(2, 2, 0, 60) {
		return false
	}
	if t.take(".", ",") {
		t.rest = strings.TrimLeft(t.rest, "0123456789")
	}
	t.take(" am", " pm", "am", "pm")
	t.zone()
	return true
}

// zone consumes an optional zone name and offset, and any description that JavaScript or Java appends.
func (t *timeReader) zone() {
	t.zoneName()
	if t.take(" +", " -", "+", "-") {
		t.rest = strings.TrimLeft(t.rest, "0123456789:")
		t.zoneName()
	}

	isInWords := strings.HasPrefix(t.rest, " (") && strings.HasSuffix(t.rest, " time)")
	isRegion := strings.HasPrefix(t.rest, "[") && strings.HasSuffix(t.rest, "]") && !strings.Contains(t.rest, " ")
	if isInWords || isRegion {
		t.rest = ""
	}
}

func (t *timeReader) zoneName() {
	named := timeReader{strings.TrimPrefix(t.rest, " ")}
	if named.take(zoneNames...) {
		*t = named
	}
}

// take consumes the first of texts that is a prefix of the input.
func (t *timeReader) take(texts ...string) bool {
	if t.rest == "" {
		return false
	}

	i := slices.IndexFunc(texts, func(s string) bool { return s[0] == t.rest[0] && strings.HasPrefix(t.rest, s) })
	if i >= 0 {
		t.rest = t.rest[len(texts[i]):]
	}
	return i >= 0
}

// number consumes an integer whose digit count is in [fewest, most] and whose value is in [lowest, highest].
func (t *timeReader) number(fewest, most, lowest, highest int) bool {
	digits, value := 0, 0
	for digits < len(t.rest) && digits <= most && isDigit(t.rest[digits]) {
		value = 10*value + int(t.rest[digits]-'0')
		digits++
	}
	if digits < fewest || digits > most || value < lowest || value > highest {
		return false
	}

	t.rest = t.rest[digits:]
	return true
}

func (t *timeReader) digits(n int) bool { return t.number(n, n, 0, 99_999_999) }
func (t *timeReader) year() bool        { return t.number(4, 4, firstYear, lastYear) }
func (t *timeReader) day() bool         { return t.number(1, 2, 1, 31) }
func (t *timeReader) dateSign() bool    { return t.take("-", "/", ".") }
func (t *timeReader) gap() bool         { return t.take(", ", ". ", "  ", " ", "-") }
