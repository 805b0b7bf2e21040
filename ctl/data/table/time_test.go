package table

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
)

// readTime reads one time and returns it in UTC. It uses the DateOrder, TimeUnit and Location of opts.
func readTime(s string, opts Options) (time.Time, error) {
	if err := opts.normalize(); err != nil {
		return time.Time{}, err
	}
	t, err := parseTime(bytes.TrimSpace([]byte(s)), opts.DateOrder, &opts)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s %w", excerpt([]byte(s)), err)
	}
	return t, nil
}

func TestParseTime_Spellings(t *testing.T) {
	for want, spellings := range map[string][]string{
		"2025-04-03T14:30:00Z": {
			"1743690600", "1743690600000", "1743690600000000", "1743690600000000000", "1743690600.0", "1,743,690,600", "1.743690600E+09",
			"2025-04-03T14:30:00Z", "2025-04-03t14:30z", " 2025-04-03 14:30 ", "2025/4/3 14:30:00", "2025-04-03 14:30:00 UTC",
			"2025-04-03T16:30:00+02:00", "2025-04-03T20:00:00+0530", "2025-04-03 09:30:00-05", "2025-04-03 16:30:00 +0200 CEST",
			"2025-04-03T16:30+02:00[Europe/Berlin]", "20250403T143000Z", "20250403143000", "03.04.2025 14:30", "3 Apr 2025 14:30",
			"April 3rd, 2025 at 2:30\u202fPM", "03-APR-25 02:30:00 pm", "Thu, 03 Apr 2025 14:30:00 GMT", "Thu Apr  3 14:30:00 2025",
			"Thu Apr 03 14:30:00 +0000 2025", "Thu Apr 03 2025 16:30:00 GMT+0200 (Central European Summer Time)",
		},
		"2025-04-03T14:30:00.25Z": {"1743690600.25", "1743690600,25", "1743690600250", "2025-04-03 14:30:00,250"},
		"2025-04-13T00:00:00Z":    {"2025-04-13", "20250413", "13/04/2025", "4/13/25", "Apr. 13, 2025", "4/13/2025 12:00 AM"},
		"2000-07-30T18:45:03Z":    {"964982703", "964982703000"},
	} {
		for _, s := range spellings {
			if got, err := readTime(s, Options{}); err != nil || got.Format(time.RFC3339Nano) != want {
				t.Errorf("readTime(%q) = %v, %v; want %s", s, got, err, want)
			}
		}
	}
}

func TestParseTime_OptionsAndErrors(t *testing.T) {
	east := time.FixedZone("", 2*3600)
	for _, c := range []struct {
		text string
		opts Options
		want string
	}{
		{"03/04/2025", Options{}, "--date-order"},
		{"03/04/2025", Options{DateOrder: "dmy"}, "2025-04-03T00:00:00Z"},
		{"03/04/2025", Options{DateOrder: "mdy"}, "2025-03-04T00:00:00Z"},
		{"13/04/2025", Options{DateOrder: "mdy"}, "not a valid date"},
		{"25-04-03", Options{}, "--date-order"},
		{"25-04-03", Options{DateOrder: "ymd"}, "2025-04-03T00:00:00Z"},
		{"2025-02-29", Options{}, "not a valid date"},
		{"2025-04-03 14:30", Options{Location: east}, "2025-04-03T12:30:00Z"},
		{"2025-04-03 14:30Z", Options{Location: east}, "2025-04-03T14:30:00Z"},
		{"2025-04-03 14:30 CST", Options{}, "--time-zone"},
		{"45750.5", Options{}, "--time-unit"},
		{"45750.5", Options{TimeUnit: "excel"}, "2025-04-03T12:00:00Z"},
		{"202504031430", Options{}, "--time-unit"},
		{"0", Options{}, "--time-unit"},
		{"-1.5", Options{TimeUnit: "s"}, "1969-12-31T23:59:58.5Z"},
		{"1743690600000", Options{TimeUnit: "s"}, "outside the years"},
		{"1.74369E+12", Options{}, "rounded by a spreadsheet"},
		{"", Options{}, "is not a timestamp"},
		{"14:30", Options{}, "is not a timestamp"},
		{"Apr 2025", Options{}, "is not a timestamp"},
	} {
		at, err := readTime(c.text, c.opts)
		got := at.Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("readTime(%q, %+v) = %s, want %s", c.text, c.opts, got, c.want)
		}
	}
}
