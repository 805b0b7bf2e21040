package verdict_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestNext_WaitsOnlyWhileWaitingHelps(t *testing.T) {
	t.Parallel()
	oneWay := func(d time.Duration) func(*api.Status) {
		return func(s *api.Status) {
			scenes.Lose(s, "c", "refused", 0)
			scenes.Row(s, "c").OneWayMS = d.Milliseconds()
		}
	}
	catchUp := func(phase, condition string, idle time.Duration) func(*api.Status) {
		return func(s *api.Status) {
			scenes.Because(s, api.HealthDegraded, api.ReasonBehind, "c", "")
			scenes.Row(s, "c").CatchUp = &api.CatchUp{Phase: phase, Condition: condition, IdleMS: idle.Milliseconds()}
		}
	}

	for name, tc := range map[string]struct {
		harm func(*api.Status)
		want string
	}{
		"ports closed briefly":           {oneWay(59 * time.Second), "restarting [c]"},
		"ports closed for a minute":      {oneWay(time.Minute), "cut_off [c]"},
		"a snapshot keeps starting over": {catchUp(api.CatchUpSnapshot, api.CatchUpStalled, time.Hour), "overdue [c]"},
		"writes outrun a voter":          {catchUp(api.CatchUpLog, api.CatchUpFallingBehind, 0), "slow_member [c]"},
		"a few large entries take an hour": {func(s *api.Status) {
			catchUp(api.CatchUpLog, api.CatchUpAdvancing, time.Second)(s)
			c := scenes.Row(s, "c")
			c.Progress = &api.MemberProgress{Condition: api.ConditionStuck, Stage: api.StageReplicate}
			c.UnchangedMS = time.Hour.Milliseconds()
		}, "catching_up [c]"},
		"a shard replica has stopped applying": {func(s *api.Status) {
			scenes.Because(s, api.HealthDegraded, api.ReasonBehind, "c", "")
			s.Shards = []api.Shard{{Copies: []api.ShardCopy{{Member: "c", State: api.CopyReady, AppliedIndex: 1}}}}
			c := scenes.Row(s, "c")
			c.AppliedEvents = 9000
			c.UnchangedMS = time.Hour.Milliseconds()
		}, "overdue [c]"},
	} {
		s := measured()
		tc.harm(&s)

		next := verdict.OfStatus(s).Next
		if got := fmt.Sprint(next.Code, " ", next.Members); got != tc.want {
			t.Errorf("%s: the advice is %s, want %s", name, got, tc.want)
		}
	}
}
