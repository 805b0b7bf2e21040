package table

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"time"
)

// This file decodes the "times" notation, which covers PostgreSQL's non-ISO DateStyle formats.

// zoneOffsets maps unambiguous zone abbreviations to their offsets.
var zoneOffsets = map[string]string{
	"WET": "+0000", "WEST": "+0100", "CET": "+0100", "CEST": "+0200", "EET": "+0200", "EEST": "+0300",
	"MET": "+0100", "MEST": "+0200", "MEZ": "+0100", "MESZ": "+0200",
	"WAT": "+0100", "CAT": "+0200", "SAST": "+0200", "EAT": "+0300",
	"IDT": "+0300", "PKT": "+0500", "WIB": "+0700", "WITA": "+0800", "WIT": "+0900", "HKT": "+0800", "SGT": "+0800", "JST": "+0900", "KST": "+0900",
	"AWST": "+0800", "ACST": "+0930", "ACDT": "+1030", "AEST": "+1000", "AEDT": "+1100", "ChST": "+1000", "NZST": "+1200", "NZDT": "+1300",
	"NST": "-0330", "NDT": "-0230", "BRT": "-0300", "ADT": "-0300", "EST": "-0500", "EDT": "-0400", "MST": "-0700", "MDT": "-0600", "PDT": "-0700",
	"AKST": "-0900", "AKDT": "-0800", "HST": "-1000", "HDT": "-0900",
}

// ambiguousZones maps abbreviations whose offset depends on the place or year to example values for
// --time-zone.
var ambiguousZones = map[string]string{
	"AST": "America/Halifax",
	"BST": "Europe/London",
	"CDT": "America/Chicago or America/Havana",
	"CST": "America/Chicago or Asia/Shanghai",
	"IST": "Asia/Kolkata, Europe/Dublin or Asia/Jerusalem",
	"MSD": "Europe/Moscow",
	"MSK": "Europe/Moscow",
	"PST": "America/Los_Angeles or Asia/Manila",
	"SST": "Pacific/Pago_Pago",
}

// dayBeforeMonth matches the beginning of "Thu 03 Apr 14:30:00 2025", which is the DateStyle "Postgres, DMY".
var dayBeforeMonth = regexp.MustCompile(`^([A-Z][a-z]{2}) (\d\d) ([A-Z][a-z]{2}) (\d\d:)`)

// scanDateStyle parses a timestamp like scanDate, but also accepts the "Postgres, DMY" DateStyle. readable is
// text rewritten into a format that scanDate accepts.
func scanDateStyle(text []byte) (d date, readable []byte, ok bool) {
	if len(text) > maxTimeLength || bytes.IndexByte(text, ':') < 0 {
		return d, nil, false
	}

	readable = dayBeforeMonth.ReplaceAll(text, []byte("$1 $3 $2 $4"))
	d, ok = scanDate(readable)
	return d, readable, ok
}

// decodeTime replaces a time zone abbreviation with its offset. It also converts the timestamp to ISO 8601,
// unless the date order is not known yet.
func decodeTime(c *cell, text []byte, opts *Options) match {
	d, readable, ok := scanDateStyle(text)
	isAbbreviated := len(d.zoneName) > 0 && !d.hasOffset
	if !ok || !isAbbreviated && bytes.Equal(readable, text) {
		return noMatch
	}

	if isAbbreviated {
		name := string(d.zoneName)
		offset := cmp.Or(d.offsetIn(opts), zoneOffsets[name])
		switch {
		case offset == "" && ambiguousZones[name] != "":
			return needsZone
		case offset == "":
			return noMatch
		}

		at := bytes.LastIndex(readable, d.zoneName)
		readable = slices.Concat(readable[:at], []byte(offset), readable[at+len(name):])
		d, ok = scanDate(readable)
		if !ok {
			return noMatch
		}
	}

	if hasOrder := d.order != "" || opts.DateOrder != "" || d.separator == '.'; hasOrder {
		iso, err := d.appendISO(nil, opts.DateOrder)
		if err == nil {
			readable = iso
		}
	}
	c.setText(readable)
	return fullMatch
}

// offsetIn returns the offset, such as +0100, that d's abbreviation has in the --time-zone zone, or "" if
// that zone does not use it.
func (d date) offsetIn(opts *Options) string {
	name := string(d.zoneName)
	d.zoneName = nil

	// Abbreviations change meaning so rarely that guessing the wrong date order is harmless.
	t, err := d.resolve(cmp.Or(opts.DateOrder, d.evidentOrder(), "dmy"), opts.Location)
	if err != nil {
		return ""
	}

	// Adjacent days cover daylight saving transitions, and the opposite season covers programs that write EST
	// all year.
	for _, days := range []int{0, -1, 1, -183, 183} {
		near := t.Add(time.Duration(days) * 24 * time.Hour)
		if used, _ := near.Zone(); used == name {
			return near.Format("-0700")
		}
	}
	return ""
}

// zonesOf returns example time zones for the ambiguous abbreviation in text.
func zonesOf(text []byte) string {
	d, _, _ := scanDateStyle(bytes.TrimSpace(text))
	return ambiguousZones[string(d.zoneName)]
}
