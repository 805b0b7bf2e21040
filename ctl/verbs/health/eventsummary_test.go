package health

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestSummary_ClaimsOnlyWhatIsKnown(t *testing.T) {
	hour := func(h int) time.Time { return time.Date(2026, 3, 1, h, 0, 0, 0, time.UTC) }
	outage := func(ms int64, upperBound bool) timeline.Line {
		return timeline.Line{Kind: "outage_begun", Outage: &timeline.Outage{Outage: api.Outage{DurationMS: ms, UpperBound: upperBound}}}
	}
	founder := func(h int) page { return page{from: hour(h), events: []api.Event{{Kind: "born"}}} }

	for _, tc := range []struct {
		pages         []page
		unasked       int
		lines         []timeline.Line
		want, warning string
	}{
		{
			pages: []page{{from: hour(5)}, {}}, lines: []timeline.Line{outage(12_400, false), outage(60_100, true)},
			want: "2 outages since 03:00:00Z, up to 06:00:00Z: at most 1m13s in total.",
		},
		{pages: []page{{from: hour(5)}, {from: hour(4)}}, want: "No outages since 04:00:00Z", warning: "history begins at 2026-03-01 04:00:00Z"},
		{pages: []page{{from: hour(7)}}, want: "Nothing is known", warning: "history begins"},
		{pages: []page{{from: hour(4), events: []api.Event{{Kind: "born"}}}}, want: "since the cluster was created"},
		{pages: []page{{gaps: []api.Event{{Member: "a", At: hour(4)}}}}, want: "No outages", warning: "some of a's events"},
		{pages: []page{{}}, lines: []timeline.Line{{MayBeOutage: true}}, want: "could not be measured"},
		{pages: []page{{}, {from: hour(7), events: []api.Event{{ID: "2-1"}}}}, want: "outages before 07:00:00Z may be missing", warning: "may be missing"},
		{pages: []page{{}, {from: hour(7), events: []api.Event{{ID: "1-1"}}}}, want: "No outages since 03:00:00Z, up to 06:00:00Z."},
		{pages: []page{{member: "a", unstored: true}}, want: "upgrade a to measure all outages"},

		// The one member with a history may have been down when an outage ended.
		{
			pages: []page{{}, {from: hour(8)}, {from: hour(7)}},
			want:  "No outages recorded since 03:00:00Z, up to 06:00:00Z; outages before 07:00:00Z may be missing", warning: "most voters have no record",
		},
		{pages: []page{{}, {err: io.EOF}, {from: hour(7)}}, want: "outages before 07:00:00Z may be missing", warning: "most voters have no record"},
		{pages: []page{{}, {err: io.EOF}, {err: io.EOF}}, want: "the members that were not read may have recorded others"},
		{pages: []page{{}}, unasked: 2, want: "the members that were not read may have recorded others"},

		// Non-voters take no part in ending an outage, so they neither vouch for a period nor cast doubt on it.
		{
			pages: []page{{member: "replica1"}, {member: "replica2"}, {}, {from: hour(8)}, {from: hour(7)}},
			want:  "outages before 07:00:00Z may be missing", warning: "have no record",
		},
		{
			pages: []page{{member: "replica1", from: hour(7)}, {member: "replica2", err: io.EOF}, {}},
			want:  "No outages since 03:00:00Z, up to 06:00:00Z.",
		},

		{pages: []page{{}, {}, {from: hour(7)}}, want: "No outages since 03:00:00Z, up to 06:00:00Z."},
		{pages: []page{{}, {from: hour(2)}, {from: hour(7)}}, want: "No outages since 03:00:00Z, up to 06:00:00Z."},
		{pages: []page{founder(4), founder(5), {from: hour(7)}}, want: "No outages since the cluster was created at 04:00:00Z, up to 06:00:00Z."},
	} {
		asked := period{since: hour(3), until: hour(6)}
		members := make([]string, tc.unasked)
		for _, p := range tc.pages {
			members = append(members, p.member)
		}
		status := &api.Status{Regions: []api.Region{{Name: "replica1", Role: api.RoleNonVoter}, {Name: "replica2", Role: api.RoleNonVoter}}}

		known := coverageOf(tc.pages, votersAmong(members, status))
		if got := summarize(tc.lines, asked, known, hour(9)); !strings.Contains(got, tc.want) {
			t.Errorf("the summary is %q, want %q", got, tc.want)
		}
		if got := strings.Join(known.warnings(asked), "\n"); !strings.Contains(got, tc.warning) || tc.warning == "" && got != "" {
			t.Errorf("the warning is %q, want %q", got, tc.warning)
		}
	}
}
