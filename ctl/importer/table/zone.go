package table

import (
	"regexp"
	"time"
)

// Filters and sorts take a time without an offset for one in UTC. So --time-zone gives such an attribute its offset.

// hasLocalTimes reports whether a column of attributes has times of day without an offset.
func (c *column) hasLocalTimes() bool {
	keepsSpelling := (c.Type == Text || c.Type == Any) && !c.chosen && !c.kept && c.seen.areTimes()
	return c.seen.localClock.line > 0 && (keepsSpelling || c.Type == Date)
}

// keepsLocalTimes reports that earlier files were imported without regard to --time-zone. Filters on their times mean the local ones.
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
	for r.opts.addsZone() {
		at := nestedLocalTime.FindSubmatchIndex(valid)
		if at == nil {
			break
		}
		start, end := at[2]-len(`"`), at[3]+len(`"`)
		zoned, ok := r.appendZoned(nil, c, valid[at[2]:at[3]])
		if !ok {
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
