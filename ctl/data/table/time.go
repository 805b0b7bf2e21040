package table

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
)

const maxTimeLength = 80

// These messages are appended to the offending value to form a sentence.
var (
	errNotTime    = errors.New("is not a timestamp; write it as 2025-04-03T14:30:00Z, or as Unix seconds or milliseconds")
	errDateOrder  = errors.New("could have the day or the month first; choose with --date-order dmy or --date-order mdy")
	errShortYear  = errors.New("could begin or end with the year; choose with --date-order dmy, mdy or ymd")
	errNoSuchDate = errors.New("is not a valid date; correct it, or check --date-order")
	errTimeUnit   = errors.New("has no obvious unit; choose with --time-unit s, ms, us, ns or excel")
	errTimeRange  = errors.New("is outside the years 1 to 9999; check --time-unit")
	errRounded    = errors.New("was rounded by a spreadsheet; save the column with all its digits")
	errZoneName   = errors.New("has an abbreviated time zone, which is ambiguous; write an offset, or remove it and use --time-zone")
)

func parseTime(b []byte, order string, opts *Options) (time.Time, error) {
	t, err := parseEpoch(b, opts)
	if errors.Is(err, errNotTime) {
		if d, ok := scanDate(b); ok {
			t, err = d.resolve(order, opts.Location)
		}
	}
	t = t.UTC()
	if err == nil && (t.Year() < 1 || t.Year() > 9999) {
		err = errTimeRange
	}
	return t, err
}

// parseEpoch parses a numeric timestamp. If no unit is set, it infers one from the number of digits, assuming
// a time between 1973 and 2286. Within those years, the units' ranges do not overlap.
func parseEpoch(b []byte, opts *Options) (time.Time, error) {
	var buf [maxTimeLength]byte
	number, kind := appendNumber(buf[:0], b, '.')
	if kind == notNumber {
		number, kind = appendNumber(buf[:0], b, ',')
		if kind == notNumber {
			return time.Time{}, errNotTime
		}
	}
	if e := bytes.IndexAny(b, "eE"); e >= 0 && e < len("1.234567890") {
		return time.Time{}, errRounded
	}
	whole, fraction, _ := bytes.Cut(number, []byte("."))
	n, err := strconv.ParseInt(string(whole), 10, 64)
	if err != nil || bytes.IndexByte(fraction, 'e') >= 0 {
		return time.Time{}, errTimeRange
	}
	unit := opts.TimeUnit
	if unit == "" {
		compact, isDate := compactDate(number)
		switch digits := len(whole); {
		case isDate && digits != 12:
			return compact.resolve("", opts.Location)
		case isDate, n < 1e8, digits == 11, digits == 14, digits == 17:
			return time.Time{}, errTimeUnit
		default:
			unit = [...]string{"s", "ms", "us", "ns"}[(digits-9)/3]
		}
	}
	part := int64(nanoseconds(fraction))
	if number[0] == '-' {
		part = -part
	}
	switch size := max(n, -n); {
	case unit == "ns":
		return time.Unix(0, n), nil
	case unit == "us":
		return time.UnixMicro(n).Add(time.Duration(part / 1e6)), nil
	case unit == "ms" && size < 1e15:
		return time.UnixMilli(n).Add(time.Duration(part / 1e3)), nil
	case unit == "s" && size < 1e12:
		return time.Unix(n, part), nil
	case unit == "excel" && size < 3e6:
		seconds := int(math.Round(float64(part) * 86400 / 1e9))
		return time.Date(1899, 12, 30+int(n), 0, 0, seconds, 0, opts.Location), nil
	}
	return time.Time{}, errTimeRange
}

// nanoseconds converts fractional-second digits to nanoseconds.
func nanoseconds(digits []byte) int {
	n := 0
	for i := range 9 {
		n *= 10
		if i < len(digits) {
			n += int(digits[i] - '0')
		}
	}
	return n
}

func atoi(digits []byte) int {
	n := 0
	for _, c := range digits {
		n = 10*n + int(c-'0')
	}
	return n
}

// date is a date and time as written, before its day, month and year order is resolved.
type date struct {
	parts     [3]int
	order     string // Empty unless the format implies it.
	separator byte
	shortYear bool

	hasClock                   bool
	hour, minute, second, nano int
	hasOffset                  bool
	zoneName                   []byte // An abbreviation such as CET.
	offset                     int    // Seconds east of UTC.
}

// compactDate reads 20250403, 202504031430 and 20250403143000.
func compactDate(b []byte) (date, bool) {
	if n := countDigits(b); n != len(b) || n != 8 && n != 12 && n != 14 {
		return date{}, false
	}
	d := date{parts: [3]int{atoi(b[:4]), atoi(b[4:6]), atoi(b[6:8])}, order: "ymd"}
	if len(b) > 8 {
		d.hour, d.minute, d.second = atoi(b[8:10]), atoi(b[10:12]), atoi(b[12:])
	}
	_, err := d.resolve("", time.UTC)
	return d, err == nil && d.parts[0] >= 1900 && d.parts[0] < 2100
}

// dateScanner holds the unread part of a date.
type dateScanner struct{ b []byte }

func (s *dateScanner) digits() []byte {
	n := countDigits(s.b)
	digits := s.b[:n]
	s.b = s.b[n:]
	return digits
}

func (s *dateScanner) word() []byte {
	n := 0
	for n < len(s.b) && (s.b[n]|0x20)-'a' < 26 {
		n++
	}
	word := s.b[:n]
	s.b = s.b[n:]
	return word
}

// accept consumes one of the characters and returns it, or returns 0.
func (s *dateScanner) accept(characters string) byte {
	if len(s.b) == 0 || strings.IndexByte(characters, s.b[0]) < 0 {
		return 0
	}
	c := s.b[0]
	s.b = s.b[1:]
	return c
}

// acceptWord consumes the next word if it is one of the given words.
func (s *dateScanner) acceptWord(words ...string) bool {
	ahead := *s
	if !isOneOf(ahead.word(), words...) {
		return false
	}
	*s = ahead
	return true
}

func (s *dateScanner) space() {
	for s.accept(" ,\u00a0\u202f") != 0 { // The bytes of the no-break spaces are accepted one at a time.
	}
}

// abbreviates reports whether word is a prefix of name at least three letters long, ignoring case.
func abbreviates(word []byte, name string) bool {
	return len(word) >= 3 && len(word) <= len(name) && isOneOf(word, name[:len(word)])
}

// scanDate reads a date with an optional weekday, time of day and zone.
func scanDate(b []byte) (d date, ok bool) {
	if len(b) > maxTimeLength {
		return d, false
	}
	s := dateScanner{b}
	ahead := s
	if word := ahead.word(); len(word) > 0 {
		for day := range time.Weekday(7) {
			if abbreviates(word, day.String()) {
				s = ahead
				s.space()
			}
		}
	}
	if len(s.b) > 8 && countDigits(s.b) == 8 && s.b[8] == 'T' {
		d, ok = compactDate(s.digits())
	} else {
		ok = s.calendar(&d)
	}
	if !ok {
		return d, false
	}
	s.space()
	if s.acceptWord("t", "at") || len(s.b) > 0 && !d.hasClock {
		if s.space(); !s.clock(&d) {
			return d, false
		}
	}
	ok = s.zone(&d)
	return d, ok && len(s.b) == 0
}

// calendar reads the three parts of a date.
func (s *dateScanner) calendar(d *date) bool {
	var lengths [3]int
	month := -1
	for i := range d.parts {
		if i == 2 && month == 0 && bytes.IndexByte(s.b[:min(3, len(s.b))], ':') > 0 { // Thu Apr 3 14:30:00 UTC 2025
			if !s.clock(d) || !s.zone(d) {
				return false
			}
		}
		digits := s.digits()
		lengths[i] = len(digits)
		if len(digits) > 0 {
			d.parts[i] = atoi(digits)
			s.acceptWord("st", "nd", "rd", "th")
		} else {
			word := s.word()
			for m := time.January; m <= time.December; m++ {
				if abbreviates(word, m.String()) {
					d.parts[i] = int(m)
				}
			}
			if d.parts[i] == 0 || month >= 0 {
				return false
			}
			month = i
		}
		if i < 2 {
			separator := s.accept("-/.")
			if s.space(); month < 0 && i == 1 && (separator == 0 || separator != d.separator) {
				return false
			}
			d.separator = separator
		}
	}
	switch {
	case lengths[1] > 2 || month == 2:
		return false
	case lengths[0] == 4:
		d.order = "ymd"
		return lengths[2] <= 2
	case month == 0:
		d.order = "mdy"
	case month == 1:
		d.order = "dmy"
	}
	d.shortYear = lengths[2] == 2
	return lengths[0] <= 2 && (d.shortYear || lengths[2] == 4)
}

// clock reads a time of day.
func (s *dateScanner) clock(d *date) bool {
	digits := s.digits()
	switch {
	case len(digits) == 6:
		d.hour, d.minute, d.second = atoi(digits[:2]), atoi(digits[2:4]), atoi(digits[4:])
	case len(digits) >= 1 && len(digits) <= 2 && s.accept(":") != 0:
		d.hour = atoi(digits)
		digits = s.digits()
		if len(digits) != 2 {
			return false
		}
		d.minute = atoi(digits)
		if s.accept(":") != 0 {
			digits = s.digits()
			if len(digits) != 2 {
				return false
			}
			d.second = atoi(digits)
		} else if len(s.b) > 1 && isDigit(s.b[1]) && s.accept(".,") != 0 {
			return false // A fraction of a minute.
		}
	default:
		return false
	}
	if s.accept(".,") != 0 {
		d.nano = nanoseconds(s.digits())
	}
	s.space()
	d.hasClock = true
	if pm := s.acceptWord("pm"); pm || s.acceptWord("am") {
		if d.hour > 12 {
			return false
		}
		d.hour %= 12
		if pm {
			d.hour += 12
		}
	}
	return true
}

// zone reads an optional time zone.
func (s *dateScanner) zone(d *date) bool {
	s.space()
	if s.acceptWord("z", "utc", "gmt") {
		d.hasOffset = true
		s.space()
	}
	if sign := s.accept("+-"); sign != 0 {
		hours, minutes := s.digits(), []byte(nil)
		if len(hours) == 4 {
			hours, minutes = hours[:2], hours[2:]
		} else if s.accept(":") != 0 {
			minutes = s.digits()
			if len(minutes) != 2 {
				return false
			}
		}
		if len(hours) == 0 || len(hours) > 2 || atoi(hours) > 23 || atoi(minutes) > 59 {
			return false
		}
		d.hasOffset, d.offset = true, 3600*atoi(hours)+60*atoi(minutes)
		if sign == '-' {
			d.offset = -d.offset
		}
		if s.space(); s.accept("([") != 0 { // JavaScript and Java append the name of the zone.
			s.b = nil
		}
	}
	if word := s.word(); len(word) > 0 {
		d.zoneName = word
		if len(word) < 2 || len(word) > 5 {
			return false
		}
	}
	s.space()
	return true
}

// evidentOrder returns "dmy" or "mdy" if the numeric date d is valid in only that order, and "" otherwise.
func (d *date) evidentOrder() string {
	switch first, second := d.parts[0], d.parts[1]; {
	case d.order != "" || d.shortYear && d.separator == '-':
	case first > 12 && first <= 31 && second <= 12:
		return "dmy"
	case second > 12 && second <= 31 && first <= 12:
		return "mdy"
	}
	return ""
}

// resolve converts d to a time. order, which may be empty, applies only if d's format does not imply one.
func (d *date) resolve(order string, zone *time.Location) (time.Time, error) {
	switch {
	case d.order != "":
		order = d.order
	case order == "dmy" || order == "mdy" || order == "ymd" && d.shortYear:
	case d.shortYear && d.separator == '-':
		return time.Time{}, errShortYear
	case d.evidentOrder() != "":
		order = d.evidentOrder()
	case d.separator == '.' || d.parts[0] == d.parts[1] || d.parts[0] > 12: // Dot-separated dates never put the month first.
		order = "dmy"
	default:
		return time.Time{}, errDateOrder
	}
	year, month, day := d.parts[strings.IndexByte(order, 'y')], d.parts[strings.IndexByte(order, 'm')], d.parts[strings.IndexByte(order, 'd')]
	if d.shortYear {
		year += 1900
		if year < 1969 { // As in POSIX.
			year += 100
		}
	}
	if month < 1 || month > 12 || time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Day() != day ||
		d.hour > 23 || d.minute > 59 || d.second > 60 {
		return time.Time{}, errNoSuchDate
	}
	if d.hasOffset {
		zone = time.UTC
	} else if len(d.zoneName) > 0 {
		return time.Time{}, errZoneName
	}
	return time.Date(year, time.Month(month), day, d.hour, d.minute, d.second-d.offset, d.nano, zone), nil
}

// appendISO appends the date as ISO 8601, with a time of day and an offset only if it was written with them.
func (d *date) appendISO(dst []byte, order string) ([]byte, error) {
	t, err := d.resolve(order, time.UTC)
	switch {
	case err != nil:
		return dst, err
	case d.hasOffset:
		return t.In(time.FixedZone("", d.offset)).AppendFormat(dst, time.RFC3339Nano), nil
	case d.hasClock:
		return t.AppendFormat(dst, "2006-01-02T15:04:05.999999999"), nil
	}
	return t.AppendFormat(dst, time.DateOnly), nil
}
