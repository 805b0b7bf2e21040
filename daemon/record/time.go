package record

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
)

// The times that RFC 3339 can express, in Unix milliseconds.
var (
	minTime = time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	maxTime = time.Date(9999, 12, 31, 23, 59, 59, 999_000_000, time.UTC).UnixMilli()
)

// The unit of a Unix timestamp is inferred from its magnitude. The ranges for seconds and milliseconds start
// in March 1973, and the finer units in September 2001.
const (
	leastSeconds      = 1e8
	leastMilliseconds = 1e11
	leastMicroseconds = 1e15
	mostMicroseconds  = 1e16
	leastNanoseconds  = 1e18
)

// These errors continue a sentence that begins with the value.
var (
	errNoTime    = errors.New("is not a timestamp; expected a value like 2026-03-01T12:00:00Z, with the year first, or Unix seconds or milliseconds")
	errTimeRange = errors.New("is outside of the years 1 to 9999")
	errTooEarly  = errors.New("is too small for a Unix time: it would be before March 1973; write a date like 2026-03-01T12:00:00Z")
)

// time parses a signal's timestamp into Unix milliseconds.
func (d *Decoder) time(f field) (int64, error) {
	if k := f.value.Kind(); k != '"' && k != '0' {
		return 0, wants(d.named(f.name), "a timestamp", f.value)
	}
	ms, err := parseTime(f.value)
	if err != nil {
		return 0, api.BadField(d.named(f.name), "%s %v", api.Shortened(f.value), err)
	}
	return command.ObservedAt(ms), nil
}

// parseTime returns the Unix milliseconds of a JSON string or number.
func parseTime(v jsontext.Value) (ms int64, err error) {
	if v.Kind() == '"' {
		ms, err = textTime(unquote(v))
	} else {
		ms, err = unixTime(v)
	}
	if err == nil && (ms < minTime || ms > maxTime) {
		err = errTimeRange
	}
	return ms, err
}

// unixTime converts a JSON number to milliseconds. It rejects small positive numbers, which are more likely a
// year, a date like 20260301 or a spreadsheet serial date than a time in 1970. Zero and negative numbers are
// treated as milliseconds.
func unixTime(number []byte) (int64, error) {
	n, err := strconv.ParseInt(string(number), 10, 64)
	var fraction float64
	if err != nil {
		x, err := strconv.ParseFloat(string(number), 64)
		if err != nil || math.Abs(x) >= math.MaxInt64 {
			return 0, errTimeRange
		}
		n = int64(x)
		fraction = x - float64(n)
	}
	switch {
	case n >= leastNanoseconds:
		return n / 1e6, nil
	case n >= leastMicroseconds && n < mostMicroseconds:
		return n / 1e3, nil
	case n >= leastMilliseconds, n <= 0 && fraction <= 0:
		return n, nil
	case n >= leastSeconds:
		return n*1e3 + int64(math.Round(fraction*1e3)), nil
	}
	return 0, errTooEarly
}

// spelledTime matches the relatives of RFC 3339 that databases and standard libraries print. Its groups are year, month, day,
// hour, minute, second, fraction, and the hours and minutes of the offset. The name of a zone may follow an offset, as in Go
// and Java; alone, only UTC and GMT are unambiguous.
var spelledTime = regexp.MustCompile(`(?i)^(\d{4})[-/]?(\d\d)[-/]?(\d\d)` +
	`(?:[T ](\d\d):?(\d\d)(?::?(\d\d)([.,]\d+)?)?` +
	` ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5}| [+-]\d{2,4})?)?(?:\[[\w/+-]+\])?)?$`)

// textTime parses a timestamp string into Unix milliseconds. A timestamp without a zone is in UTC, never in
// the member's local zone.
func textTime(text string) (int64, error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t.UnixMilli(), nil
	}
	text = strings.TrimSpace(text)
	if number, ok := numberIn(text); ok {
		return unixTime(number)
	}
	layout := "Mon, 02 Jan 2006 15:04:05 GMT" // used by HTTP and JavaScript's toUTCString
	if m := spelledTime.FindStringSubmatch(text); m != nil {
		for i, missing := range [...]string{4: "00", 5: "00", 6: "00", 8: "+00", 9: "00"} {
			if m[i] == "" {
				m[i] = missing
			}
		}
		layout, text = "20060102150405-0700", strings.Join(m[1:], "")
	}
	t, err := time.Parse(layout, text)
	if err != nil {
		return 0, errNoTime
	}
	return t.UnixMilli(), nil
}
