package runbooks

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/runbooks/history"
)

func TestJudgeHistory_PassesOnlyWhatWasChecked(t *testing.T) {
	for _, c := range []struct {
		summary history.Summary
		want    Verdict
		detail  string
	}{
		{history.Summary{Reads: 1200, Writes: 7, Unknown: 2}, Pass, "1,200 reads, 9 writes, 2 of unknown outcome"},
		{history.Summary{Reads: 5, Writes: 5, Undecided: 1}, Inconclusive, "timed out"},
		{history.Summary{Writes: 5}, Inconclusive, "too few operations"},
		{history.Summary{Reads: 5, Unknown: 5}, Inconclusive, "too few operations"},
		{history.Summary{Reads: 5, Undecided: 1, Violation: &history.Violation{Why: "a stale read"}}, Fail, "a stale read"},
	} {
		if got, detail := judgeHistory(c.summary); got != c.want || !strings.Contains(detail, c.detail) {
			t.Errorf("%+v: %s, %s; want %s, %s", c.summary, got, detail, c.want, c.detail)
		}
	}
}

func TestParseFile_RefusesALinearizableThatIsNoBoolean(t *testing.T) {
	_, err := ParseFile([]byte("steps: [{hold: 1s}]\nlinearizable: maybe\n"), nil)
	if want := `line 2: linearizable is "maybe"; expected true or false`; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
