package table

import (
	"bytes"
	"regexp"
	"time"

	"github.com/tidaldb/tidal/daemon/filter/value"
)

// Filters and sorts take a time without an offset for one in UTC. So --time-zone gives such an attribute its offset.

// utcName matches the name of an attribute that says itself that its times are in UTC, as WooCommerce's date_created_gmt does.
var utcName = regexp.MustCompile(`(?:^|[ _.(-])(?i:gmt|utc)\)?$|[a-z](?:Gmt|GMT|Utc|UTC)$`)

// takesZone reports whether the times of a column of attributes may get an offset. A column that is text by a flag, or like its earlier
// values, stays as it is written.
func (c *column) takesZone() bool {
	isInferredText := (c.Type == Text || c.Type == Any) && !c.chosen && !c.kept
	return (isInferredText || c.Type == Date) && !utcName.MatchString(c.Name)
}

// hasLocalTimes reports whether the look-ahead has times of day without an offset in such a column.
func (c *column) hasLocalTimes() bool { return c.localTime().line > 0 }

// localTime returns the first cell of the look-ahead that has a time which takes an offset, or none.
func (c *column) localTime() example {
	switch {
	case !c.takesZone():
		return example{}
	case c.Type == Date:
		return c.seen.localClock
	}
	return c.seen.localISO
}

// isLocalTime reports whether a cell may be a time that needs an offset. Among other texts, only one that filters take for a time does,
// so that a cell such as "infinity" changes nothing for the rest of its column.
func (c *column) isLocalTime(text []byte) bool {
	isTime := len(text) <= maxTimeLength && (c.Type == Date || value.Read(string(text)).Kind == value.KindTime)
	return isTime && c.takesZone()
}

// keepsLocalTimes reports that a release has imported earlier files, without regard to --time-zone. Filters on their times mean the local
// ones. This version leaves a guess about the zone with every first file.
func (o *Options) keepsLocalTimes() bool {
	_, hasZone := o.Earlier["time-zone"]
	return len(o.Earlier) > 0 && !hasZone
}

// nestedLocalTime matches a JSON string that is a time of day without an offset, and no name of a member. Its quote follows no backslash.
var nestedLocalTime = regexp.MustCompile(`[:,\[]\s*"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?)"\s*[,\]}]`)

// addsZone reports whether the times of attributes get the offset of --time-zone.
func (o *Options) addsZone() bool { return o.zoneGiven && !o.keepsLocalTimes() }

// withZones returns an object or an array whose times of day have offsets.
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

// endsInUTCName reports whether JSON ends with the name of a member that utcName matches.
func endsInUTCName(text []byte) bool {
	text, isName := bytes.CutSuffix(bytes.TrimRight(text, jsonSpace), []byte(`"`))
	return isName && utcName.Match(text[bytes.LastIndexByte(text, '"')+1:])
}

// appendZoned appends a time of day without an offset as a JSON string with that of --time-zone. It returns false for any other text.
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
