package table

import "time"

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

// appendZoned appends a time of day without an offset as a JSON string with that of --time-zone. It returns false for any other cell.
func (r *Reader) appendZoned(dst []byte, c *column, text []byte) (_ []byte, ok bool) {
	if !r.opts.zoneGiven || !c.hasLocalTimes() || r.opts.keepsLocalTimes() {
		return dst, false
	}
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
