package report

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/runbooks"
)

func TestHTML_ChartsProbesAndLinksEvidence(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	r := runbooks.Report{
		StartedAt: at(0), StoppedBy: "<script>", StoppedAt: at(5), Changes: []string{"<script>"},
		Series: []runbooks.Interval{{At: at(0), LengthMS: 10_000, Acknowledged: 1}},
		Probes: []runbooks.ProbeSeries{{Name: "<script>", From: at(0), To: at(10), Outages: []runbooks.Outage{{From: at(5), To: at(10), Why: "<script>"}}}},
	}
	page := string(HTMLWith(r, "", []File{{Path: "a#b/load.log", Text: "sold\n<script>"}}))

	// The outage fills the right half of the axis.
	for _, want := range []string{`<rect x="498.0" y="428" width="446.0"`, "the drill stops", `href="./a%23b/load.log"`, "<code>sold</code>"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(page, "<script") {
		t.Error("a user's text became markup")
	}
}
