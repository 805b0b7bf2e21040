package hosts

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
)

func statusLedBy(leader string, term uint64) api.Status {
	return api.Status{ClusterID: "ours", Leader: &leader, Term: term, Consistent: true}
}

func TestLeaderMemo_OutlivesAnUnfinishedRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		open := func() *leaderMemo { return &leaderMemo{dir: dir, warn: func(text string) { t.Error(text) }} }
		expect := func(when string, s api.Status, want string) {
			t.Helper()
			if got := open().original(s); got != want {
				t.Errorf("%s: leadership would return to %q, want %q", when, got, want)
			}
		}

		first := open()
		first.begin(statusLedBy("a", 4))
		first.observe(statusLedBy("b", 5))
		first.observe(statusLedBy("a", 4)) // a stale status
		expect("in a rerun", statusLedBy("b", 5), "a")
		expect("after a promote", statusLedBy("c", 6), "c")

		other := statusLedBy("b", 5)
		other.ClusterID = "theirs"
		expect("in another cluster", other, "b")

		second := open()
		second.begin(statusLedBy("b", 5))
		second.observe(statusLedBy("c", 6))
		expect("in a second rerun", statusLedBy("c", 6), "a")

		<-time.After(runs.ResumeWithin)
		expect("a day later", statusLedBy("c", 6), "c")
	})
}
