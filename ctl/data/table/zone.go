package table

import (
	"bytes"
	"regexp"
	"time"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Filters and sorts treat a timestamp without an offset as UTC, so --time-zone adds an offset to such
// attributes.

// utcName matches attribute names that indicate UTC, such as WooCommerce's date_created_gmt.
var utcName = regexp.MustCompile(`(?:^|[ _.(-])(?i:gmt|utc)\)?$|[a-z](?:Gmt|GMT|Utc|UTC)$`)

// takesZone reports whether timestamps in the attribute column c may have an offset added. A column forced to
// text, by a flag or by its earlier values, is left as written.
func (c *column) takesZone() bool {
	isInferredText := (c.Type == Text || c.Type == Any) && !c.chosen && !c.kept
	return (isInferredText || c.Type == Date) && !utcName.MatchString(c.Name)
}

// hasLocalTimes reports whether the look-ahead contains timestamps in c that would get an offset.
func (c *column) hasLocalTimes() bool { return c.localTime().line > 0 }

// localTime returns the first look-ahead cell whose timestamp would get an offset, or the zero example.
func (c *column) localTime() example {
	switch {
	case !c.takesZone():
		return example{}
	case c.Type == Date:
		return c.seen.localClock
	}
	return c.seen.localISO
}

// isLocalTime reports whether text may be a timestamp that needs an offset. In a mixed column, only values
// that filters recognize as timestamps qualify, so a cell such as "infinity" does not affect the rest.
func (c *column) isLocalTime(text []byte) bool {
	isTime := len(text) <= maxTimeLength && (c.Type == Date || value.Read(string(text)).Kind == value.KindTime)
	return isTime && c.takesZone()
}

// keepsLocalTimes reports whether earlier files were imported by a release that ignored --time-zone, so that
// existing filters expect local times. This version stores a zone guess with every first file.
func (o *Options) keepsLocalTimes() bool {
	_, hasZone := o.Earlier["time-zone"]
	return len(o.Earlier) > 0 && !hasZone
}

// nestedLocalTime matches a JSON string value, but not a member name, that is a timestamp without an offset.
// Its quotes must not be escaped.
var nestedLocalTime = regexp.MustCompile(`[:,\[]\s*"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?)"\s*[,\]}]`)

// addsZone reports whether attribute timestamps get the --time-zone offset.
func (o *Options) addsZone() bool { return o.zoneGiven && !o.keepsLocalTimes() }

// withZones adds the --time-zone offset to the local timestamps in valid, a JSON object or array.
func (r *Reader) withZones(c *column, valid []byte) (out []byte) {
	for r.opts.addsZone() && !utcName.MatchString(c.Name) {
		at := nestedLocalTime.FindSubmatchIndex(valid)
		if at == nil {
			break
		}
		start, end := at[2]-len(`"`), at[3]+len(`"`)
		zoned, ok := r.appendZoned(nil, c, valid[at[2]:at[3]])
		if !ok || endsInUTCName(valid[:at[0]]) {
			zoned = valid[start:end]
		}
		out = append(append(out, valid[:start]...), zoned...)
		valid = valid[end:]
	}

	if out == nil {
		return valid
	}
	return append(out, valid...)
}

// endsInUTCName reports whether the JSON fragment text ends with a member name that matches utcName.
func endsInUTCName(text []byte) bool {
	text, isName := bytes.CutSuffix(bytes.TrimRight(text, jsonSpace), []byte(`"`))
	return isName && utcName.Match(text[bytes.LastIndexByte(text, '"')+1:])
}

// appendZoned appends a timestamp that has no offset as a JSON string with the --time-zone offset. It returns
// false for any other text.
func (r *Reader) appendZoned(dst []byte, c *column, text []byte) (_ []byte, ok bool) {
	d, ok := scanDate(text)
	if !ok || !d.hasClock || d.hasOffset {
		return dst, false
	}

	t, err := d.resolve(c.order, r.opts.Location)
	if err != nil {
		return dst, false
	}
	return append(t.AppendFormat(append(dst, '"'), time.RFC3339Nano), '"'), true
}
