package value

import (
	"strings"
	"time"
)

// maxTimeBytes limits the length of a non-RFC 3339 timestamp. It is well below the length at which columns
// truncate strings.
const maxTimeBytes = 80

// MaxOffset is an upper bound on a timestamp's UTC offset.
const MaxOffset = 26 * time.Hour

// parseTime parses the ISO 8601-style dates and timestamps that databases and programming languages produce:
//
//	2005-07-08                                     midnight in UTC
//	2005-07-08 09:00:00.25                         MySQL, SQLite, Python; UTC
//	2005-07-08 09:00:00+05:30                      PostgreSQL, also with +05 and +05:21:10
//	2005-07-08T09:00:00-0700                       strftime
//	2005-07-08 09:00:00 UTC                        BigQuery, Ruby
//	2005-07-08 09:00:00 -0700 PDT                  Go; Git, SQL Server, Snowflake and Shopify omit the name
//	2005-07-08T09:00-07:00[America/Los_Angeles]    Java
//
// All members must parse a string identically, whatever their time zone database, so a zone name is accepted
// only if it denotes UTC or follows a numeric offset.
func parseTime(s string) (time.Time, bool) {
	if len(s) < len(time.DateOnly) || s[4] != '-' || s[7] != '-' {
		return time.Time{}, false
	}
	if t, ok := scanTime(s); ok {
		return t, true
	}

	// The standard library accepts a few more forms, such as a single-digit hour. Keep accepting them for
	// compatibility.
	if len(s) < len("2006-01-02T15:04:05Z") || s[10] != 'T' && s[10] != 't' {
		return time.Time{}, false
	}
	t, err := time.Parse(time.RFC3339, strings.ToUpper(s))
	return t, err == nil
}

func scanTime(text string) (_ time.Time, ok bool) {
	s := timeScanner{rest: text, bad: len(text) > maxTimeBytes}
	year := s.field("", 4, 9999)
	month := time.Month(s.field("-", 2, 12))
	day := s.field("-", 2, 31)
	midnight := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if s.bad || midnight.Day() != day || midnight.Month() != month {
		return time.Time{}, false
	}
	if s.rest == "" {
		return midnight, true
	}

	if !s.take("T") && !s.take(" ") {
		return time.Time{}, false
	}
	clock := s.clock()
	offset := s.zone()
	return midnight.Add(clock - offset), !s.bad && s.rest == ""
}

// timeScanner scans a timestamp. After any syntax error, bad stays set.
type timeScanner struct {
	rest string
	bad  bool
}

// take consumes prefix, ignoring case, and reports whether it was present.
func (s *timeScanner) take(prefix string) bool {
	if len(s.rest) < len(prefix) || !strings.EqualFold(s.rest[:len(prefix)], prefix) {
		return false
	}
	s.rest = s.rest[len(prefix):]
	return true
}

func (s *timeScanner) seesDigit() bool { return s.rest != "" && isDigit(s.rest[0]) }

// field reads separator followed by a number with the given count of digits, which must not exceed limit.
func (s *timeScanner) field(separator string, digits, limit int) (n int) {
	s.bad = !s.take(separator) || s.bad
	for range digits {
		if !s.seesDigit() {
			s.bad = true
			return 0
		}
		n = 10*n + int(s.rest[0]-'0')
		s.rest = s.rest[1:]
	}
	s.bad = s.bad || n > limit
	return n
}

// clock reads a time of day with optional seconds.
func (s *timeScanner) clock() time.Duration {
	clock := time.Duration(s.field("", 2, 23)) * time.Hour
	clock += time.Duration(s.field(":", 2, 59)) * time.Minute
	if !s.take(":") {
		return clock
	}

	clock += time.Duration(s.field("", 2, 59)) * time.Second
	if !s.take(".") && !s.take(",") {
		return clock
	}
	s.bad = s.bad || !s.seesDigit()
	for unit := time.Second / 10; s.seesDigit(); unit /= 10 {
		clock += time.Duration(s.field("", 1, 9)) * unit
	}
	return clock
}

// zone reads an optional zone, and returns its offset from UTC.
func (s *timeScanner) zone() (offset time.Duration) {
	s.take(" ")
	isUTC := s.take("Z") || s.take("UTC") || s.take("GMT")
	switch {
	case s.take("+"):
		offset = s.offset()
	case s.take("-"):
		offset = -s.offset()
	case !isUTC:
		return 0
	}

	// A zone name after the offset is redundant, so skip it.
	name, spaced := strings.CutPrefix(s.rest, " ")
	bracketed := strings.HasPrefix(name, "[") && strings.HasSuffix(name, "]")
	if bracketed || spaced && isZoneName(name) {
		s.rest = ""
	}
	return offset
}

// offset reads 05, 0530, 05:30 or 05:21:10.
func (s *timeScanner) offset() time.Duration {
	offset := time.Duration(s.field("", 2, 23)) * time.Hour
	if s.take(":") || s.seesDigit() {
		offset += time.Duration(s.field("", 2, 59)) * time.Minute
	}
	if s.take(":") {
		offset += time.Duration(s.field("", 2, 59)) * time.Second
	}
	return offset
}

// isZoneName reports whether text looks like a time zone abbreviation, either alphabetic (CEST) or numeric
// (+04).
func isZoneName(text string) bool {
	return len(text) >= len("UTC") && len(text) <= len("+0530") && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ+-0123456789") == ""
}
