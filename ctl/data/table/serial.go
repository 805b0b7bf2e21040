package table

import (
	"bytes"
	"regexp"
	"time"
)

// A spreadsheet saves a date that has lost its format as the number of days since 1900, such as 45760.

// firstSerial and lastSerial bound the numbers that are taken for dates. They are in 1954 and 2064.
const firstSerial, lastSerial = 20_000, 60_000

// dateName matches the columns that are expected to hold dates.
var dateName = regexp.MustCompile(`(?i:^date[ _-]|(?:^|[ _.-])(?:date|released|published|expires)$|datum$|ed[ _-](?:at|on)$)|[a-z](?:Date|edAt|edOn)$`)

// parseSerial parses a spreadsheet's serial date, whose fraction is the time of day.
func parseSerial(text []byte) (_ time.Time, ok bool) {
	const digits = len("45760")
	if countDigits(text) != digits {
		return time.Time{}, false
	}
	if days := atoi(text[:digits]); days < firstSerial || days > lastSerial {
		return time.Time{}, false
	}

	withPoint := bytes.Replace(text, []byte(","), []byte("."), 1)
	t, err := parseTime(withPoint, "", &Options{TimeUnit: "excel", Location: time.UTC})
	return t, err == nil
}

// areSerials reports whether all values of the column could be serial dates.
func (e *evidence) areSerials() bool { return e.values > 0 && e.serials == e.values }

// appendDate appends a cell of a Date column as an ISO 8601 string.
func appendDate(dst []byte, c *column, text []byte) ([]byte, error) {
	dst = append(dst, '"')

	if t, ok := parseSerial(text); ok && c.holdsSerials {
		layout := "2006-01-02T15:04:05"
		if t.Equal(t.Truncate(24 * time.Hour)) {
			layout = time.DateOnly
		}
		return append(t.AppendFormat(dst, layout), '"'), nil
	}

	d, ok := scanDate(text)
	if !ok {
		return nil, errNotDate
	}
	dst, err := d.appendISO(dst, c.order)
	return append(dst, '"'), err
}
