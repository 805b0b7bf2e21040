package health

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestParsePeriod(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 3, 29, 9, 0, 0, 0, berlin) // Summer time began seven hours ago.

	for _, tc := range []struct{ since, until, want string }{
		{"1d", "2h", "28 07:00 to 29 05:00;"},
		{"03:00", "now", "29 01:00 to 29 07:00; --since 03:00 means 2026-03-29 03:00:00 CEST, or 2026-03-29 01:00:00Z"},
		{"23:00", "4:30", "28 22:00 to 29 02:30;"},
		{"08:00", "10:00", "29 06:00 to 29 08:00;"},
		{"7d", "10:00", "22 07:00 to 28 09:00;"},
		{"03:12:46Z", "04:00 utc", "29 03:12 to 29 04:00;"},
		{"03:00+05:30", "03:00+02:00", "28 21:30 to 29 01:00;"},
		{"2026-03-20 03:00:00Z", "05:00", "20 03:00 to 20 04:00;"},
		{"2026-03-20T03:00:00.123-05:00", "2026-03-21", "20 08:00 to 20 23:00;"},
		{"yesterday", "today", "27 23:00 to 28 23:00;"},
		{"1h", "09:30", "29 06:00 to 29 07:30;"},
		{"2026-03-20", "2026-03-20", "19 23:00 to 20 22:59;"},
		{"25:00", "", `--since "25:00": expected a duration`},
		{"03:00 EST", "", "expected a duration"},
		{"1h", "2h", "is before --since"},
		{"2026-04-01", "", "in the future"},
	} {
		p, err := parsePeriod(tc.since, tc.until, now)
		got := p.since.UTC().Format("02 15:04") + " to " + p.until.UTC().Format("02 15:04") + "; " + strings.Join(p.notes, "; ")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("--since %q --until %q: got %q, want %q", tc.since, tc.until, got, tc.want)
		}
	}
}

func FuzzParsePeriod(f *testing.F) {
	f.Add("03:00", "2026-03-21T04:00Z")
	f.Fuzz(func(t *testing.T, since, until string) {
		p, err := parsePeriod(since, until, time.Date(2026, 3, 29, 9, 0, 0, 0, time.UTC))
		if err == nil && !p.contains(p.since) {
			t.Errorf("accepted the empty period %+v", p)
		}
	})
}
