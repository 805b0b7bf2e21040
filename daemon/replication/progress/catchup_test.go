package progress

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// follow observes a member once a second, and returns its reports.
func follow(seconds int, growth float64, at func(second uint64) Position) (reports []*api.CatchUp) {
	var c CatchUp
	for second := range seconds {
		reports = append(reports, c.Observe(time.Unix(int64(second), 0), at(uint64(second)), growth))
	}
	return reports
}

func fetching(bytes uint64) Position {
	return Position{Phase: api.CatchUpSnapshot, At: bytes, Goal: 1 << 30, Joins: true}
}

// inBatches is a learner that applies a batch every five seconds, while the leader writes 100 entries a second.
func inBatches(entries uint64) func(uint64) Position {
	return func(second uint64) Position {
		return Position{Phase: api.CatchUpLog, At: second / 5 * entries, Goal: 50_000 + 100*second, Joins: true}
	}
}

func TestCatchUp_GoesBySteps(t *testing.T) {
	for name, c := range map[string]struct {
		at    func(second uint64) Position
		until int    // the last second at which it advances
		then  string // its condition afterwards
	}{
		"a slow snapshot":       {at: func(s uint64) Position { return fetching(s / 8 << 18) }, until: 200},
		"a snapshot that stops": {func(s uint64) Position { return fetching(min(s, 20) << 20) }, 30, api.CatchUpStalled},
		"an install that hangs": {func(uint64) Position { return Position{Phase: api.CatchUpInstall, Goal: 80 << 20} }, 70, api.CatchUpStalled},
		"endless new attempts":  {func(s uint64) Position { return fetching(s % 10 << 20) }, 39, api.CatchUpStalled},
		"a lag that falls":      {at: inBatches(700), until: 200},
		"a lag that stays":      {inBatches(500), 14, api.CatchUpFallingBehind},
		"a lag that grows":      {inBatches(300), 14, api.CatchUpFallingBehind},
		"a log that stops":      {func(s uint64) Position { return inBatches(700)(min(s, 30)) }, 45, api.CatchUpStalled},
	} {
		for second, report := range follow(200, 100, c.at) {
			want := api.CatchUpAdvancing
			if second > c.until {
				want = c.then
			}
			if report.Condition != want {
				t.Errorf("%s: it is %s after %d s, want %s", name, report.Condition, second, want)
				break
			}
		}
	}
}

func TestCatchUp_EstimatesFromItsSteps(t *testing.T) {
	// The source needs eight seconds before it sends anything.
	got := follow(19, 0, func(s uint64) Position { return fetching((max(s, 8) - 8) << 20) })[18]
	if got.Rate != 1<<20 || *got.ETAMS != 1014_000 {
		t.Errorf("the snapshot has %v bytes a second and %d ms left", got.Rate, *got.ETAMS)
	}

	got = follow(51, 100, inBatches(1000))[50]
	if got.Done != 10_000 || got.Left() != 45_000 || *got.ETAMS != 450_000 {
		t.Errorf("the log is at %+v, with %d ms left", got, *got.ETAMS)
	}
}

func TestCatchUp_ExpectsTheLogAtTheRateOfTheSnapshot(t *testing.T) {
	reports := follow(60, 0, func(s uint64) Position {
		if s < 20 {
			return fetching(s << 18)
		}
		return Position{Phase: api.CatchUpLog, At: 9, Goal: 900, Joins: true}
	})
	if !reports[52].Advances() || reports[53].Advances() {
		t.Errorf("it is %s after eight batches of 4 s, and %s a second later", reports[52].Condition, reports[53].Condition)
	}
}

func TestCatchUp_EndsInStep(t *testing.T) {
	reports := follow(20, 0, func(s uint64) Position {
		if s < 5 {
			return fetching(s)
		}
		return Position{Phase: api.CatchUpLog, At: 9, Goal: 9, InContact: true, InStep: s < 10}
	})
	if got := reports[7]; got == nil || got.Cause != api.CatchUpJoin || got.Condition != api.CatchUpFollowing {
		t.Errorf("shortly after its snapshot, it reports %+v", got)
	}
	if reports[8] != nil || reports[19] != nil {
		t.Errorf("it reports %+v once it is in step, and %+v when it is late afterwards", reports[8], reports[19])
	}
}

func TestGrowth_ForgetsABurst(t *testing.T) {
	var g Growth
	var rate float64
	for second := range uint64(20) {
		rate = g.Observe(time.Unix(int64(second), 0), 1+min(second, 5)*10_000+7*second)
	}
	if rate != 7 {
		t.Errorf("the log grows by %v entries a second, want 7", rate)
	}
}

func TestCatchUp_FollowsARestartWithFewLargeEntries(t *testing.T) {
	reports := follow(50, 0, func(s uint64) Position {
		return Position{Phase: api.CatchUpLog, At: min(s/4, 10), Goal: 10, Returns: s < 40, InContact: true, InStep: true}
	})
	for second, got := range reports[:40] {
		if !got.Gains() || got.Cause != api.CatchUpRestart {
			t.Fatalf("after %d s it reports %+v", second, got)
		}
	}
	if got := *reports[20].ETAMS; got != 20_000 {
		t.Errorf("%d ms are left halfway, want 20000", got)
	}
	if got := reports[45]; got != nil {
		t.Errorf("it reports %+v after it has caught up", got)
	}
}

func TestByVolume_DoesNotMistakeOneBatchForAGain(t *testing.T) {
	c := api.CatchUp{Phase: api.CatchUpLog, Condition: api.CatchUpFollowing, Total: 50, Backlog: 5, Rate: 0.25}
	own := api.Measurements{BytesPerSecond: batchBytes}
	for written, want := range map[float64]bool{1000: true, batchBytes / 2: false} {
		if got := ByVolume(c, own, api.Measurements{BytesPerSecond: written}); got.Gains() != want {
			t.Errorf("with writes of %v bytes a second, it is %s", written, got.Condition)
		}
	}
}

func TestByVolume_FindsThatWritesOutrunASnapshot(t *testing.T) {
	c := api.CatchUp{Phase: api.CatchUpSnapshot, Condition: api.CatchUpAdvancing, Total: 20 << 20, Rate: 16 << 10, ETAMS: new(int64(1000))}
	for name, tc := range map[string]struct {
		leader api.Measurements
		want   string
	}{
		"steady heavy writes": {api.Measurements{BytesPerSecond: 80 << 10, MedianBytesPerSecond: 80 << 10}, api.CatchUpFallingBehind},
		"steady light writes": {api.Measurements{BytesPerSecond: 8 << 10, MedianBytesPerSecond: 8 << 10}, api.CatchUpAdvancing},
		"a burst":             {api.Measurements{BytesPerSecond: batchBytes}, api.CatchUpAdvancing},
	} {
		got := ByVolume(c, api.Measurements{}, tc.leader)
		if got.Condition != tc.want || (got.ETAMS != nil) != got.Advances() {
			t.Errorf("%s: it is %s with the estimate %v, want %s", name, got.Condition, got.ETAMS, tc.want)
		}
	}
}

// After a partition, a heartbeat or the first batch can arrive before the member learns what it has missed.
func TestCatchUp_RateExcludesAPartition(t *testing.T) {
	for name, first := range map[string]Position{
		"a heartbeat": {At: 10, Goal: 10, InContact: true},
		"a batch":     {At: 11, Goal: 11, InContact: true},
	} {
		var c CatchUp
		start := time.Unix(1e9, 0)
		observe := func(second int, p Position) *api.CatchUp {
			p.Phase = api.CatchUpLog
			return c.Observe(start.Add(time.Duration(second)*time.Second), p, 0)
		}

		observe(0, Position{At: 9, Goal: 10, Joins: true, InContact: true})
		observe(1, Position{At: 10, Goal: 10, InContact: true})
		observe(30, Position{At: 10, Goal: 11})
		observe(31, first)
		observe(32, Position{At: first.At, Goal: 320, InContact: true, Reconnects: true})

		got := observe(34, Position{At: 12, Goal: 320, InContact: true, Reconnects: true})
		if got.Rate != 0 || got.ETAMS != nil || !got.Advances() {
			t.Errorf("after %s: got %+v, want progress at a rate that is not known yet", name, got)
		}
	}
}
