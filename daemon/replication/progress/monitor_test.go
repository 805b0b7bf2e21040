package progress

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// watched is member 1 of three voters, with a running monitor.
type watched struct {
	*Monitor
	leader     atomic.Uint64
	hangs      atomic.Bool // its disk
	refusedVia atomic.Pointer[string]

	dropsLarge  atomic.Bool // all its links
	unconnected atomic.Bool // its large probes get no connection
	paddingSent atomic.Int64

	silentSince  atomic.Pointer[time.Time] // member 2; nil: its messages arrive
	breaks       atomic.Uint64
	failingDials atomic.Int64 // how many of the next new connections fail
	drilled      atomic.Bool
	crowded      atomic.Bool // clients hold all its connections
}

func watch(t *testing.T) *watched {
	t.Helper()
	var roster membership.Roster
	for id, addr := range []string{"a", "b", "c"} {
		roster.Members = append(roster.Members, membership.Member{ID: ident.MemberID(id + 1), GRPCAddr: addr, Role: membership.RoleVoter})
	}

	w := &watched{}
	w.leader.Store(2)
	w.refusedVia.Store(new(""))
	w.Monitor = NewMonitor(Options{
		Self: func() ident.MemberID { return 1 }, Roster: func() membership.Roster { return roster }, Beat: beat.New(),
		Replica: func() (m api.Measurements, _ ident.MemberID) {
			if w.hangs.Load() {
				m.Sync.WaitingMS = StuckMS
			}
			return m, ident.MemberID(w.leader.Load())
		},
		Probes: Probes{
			Streams: func(id ident.MemberID) Streams {
				last := time.Now()
				if since := w.silentSince.Load(); since != nil && id == 2 {
					last = *since
				}
				return Streams{Open: true, LastReceived: last, Breaks: w.breaks.Load()}
			},
			Forward: func(ctx context.Context, addr string, padding int) error {
				w.paddingSent.Add(int64(padding))
				if padding > 0 && w.unconnected.Load() {
					time.Sleep(time.Second)
					return ErrNotSent
				}
				if padding > 0 && w.dropsLarge.Load() {
					<-ctx.Done()
					return ctx.Err()
				}
				if addr == *w.refusedVia.Load() {
					return errors.New("refused")
				}
				return nil
			},
			Connect: func(context.Context, string, int) (float64, string) {
				if w.failingDials.Add(-1) >= 0 {
					return 0, "timeout"
				}
				return 0, ""
			},
			Drilled: w.drilled.Load,
			Full:    w.crowded.Load,
		},
	})

	var running sync.WaitGroup
	running.Go(func() { w.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return w
}

func (w *watched) hear(t *testing.T, from ident.MemberID, m api.Measurements) {
	t.Helper()
	report, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	w.Reported(from, report, time.Millisecond)
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestMonitor_ReportsThatStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.hear(t, 2, api.Measurements{})
		w.Reported(3, nil, 0)
		w.silentSince.Store(new(time.Now()))
		pass(4 * time.Second)
		if j := w.Judged(); j.Of(2).Condition != api.ConditionStuck || j.Of(3) != Well() {
			t.Errorf("the silent member is %+v, and that of an earlier version %+v", j.Of(2), j.Of(3))
		}

		if j := w.Judged(); !slices.Equal(j.Measured(1).Unheard, []string{"2"}) {
			t.Errorf("the reports that do not arrive are %q", j.Measured(1).Unheard)
		}

		w.Reported(2, nil, 0)
		if got := w.Judge().Of(2); got != Well() {
			t.Errorf("after it went back to an earlier version, it is %+v", got)
		}
	})
}

func TestMonitor_MemberIsApartFromThoseThatItsRosterLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.hear(t, 2, api.Measurements{NextID: 3})
		w.hear(t, 3, api.Measurements{NextID: 4})
		if strangers := w.Judge().LeaderPicture(nil).Strangers; !strangers.Apart("3", "2") || strangers.Apart("1", "2") {
			t.Errorf("the strangers are %+v, want only the members 2 and 3", strangers)
		}
	})
}

func TestMonitor_IdleMemberFindsOutWhetherItCouldForward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		probed := Well()
		probed.Forward.LeastMS = 0.01 // On the fake clock, a probe takes no time.

		w := watch(t)
		pass(time.Minute)
		if got := w.Judged().Own(); got != probed {
			t.Errorf("an idle member is %+v", got)
		}

		w.refusedVia.Store(new("b"))
		pass(7 * time.Second)
		if got := w.Judged().Own(); got.Stage != api.StageForward || got.Serves {
			t.Errorf("a member whose writes are refused is %+v", got)
		}

		w.leader.Store(3)
		pass(2 * time.Second)
		if got := w.Judged().Own(); got != probed {
			t.Errorf("under another leader it is %+v", got)
		}
	})
}

// The reports of a member on a very thin link do not arrive, and Raft still counts it as active.
func TestMonitor_JudgesASilentMemberByItsAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.hear(t, 3, api.Measurements{})
		pass(2 * silentAfter)

		for waitingMS, want := range map[float64]bool{0: false, 4000: true} {
			w.hear(t, 2, api.Measurements{Acks: map[string]api.Timing{"3": {WaitingMS: waitingMS}}})
			if got := w.Judge().Late(3); got != want {
				t.Errorf("after an entry has waited for %.0f ms, it is late: %t", waitingMS, got)
			}
		}
	})
}

func TestMonitor_CountsNoCrashForALateReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		for range relapseCount {
			w.hear(t, 2, api.Measurements{Boot: 1})
			w.hear(t, 2, api.Measurements{Boot: 2})
		}
		if got := w.Judge().Of(2); got.Restarts > 0 {
			t.Errorf("after one crash, it is %+v", got)
		}
	})
}

func TestMonitor_CountsCrashesAndNotStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		for boot := range uint64(relapseCount + 1) {
			if w.Judge().Late(2) {
				t.Fatalf("%d starts are a crash loop", boot)
			}
			pass(10 * time.Second)
			w.hear(t, 2, api.Measurements{Boot: boot})
			w.hear(t, 3, api.Measurements{Boot: boot, Stopping: true})
		}
		if j := w.Judge(); !j.Late(2) || j.Late(3) {
			t.Errorf("the member that crashes is %+v, and the one that is restarted %+v", j.Of(2), j.Of(3))
		}

		pass(recoverAfter)
		w.hear(t, 2, api.Measurements{Boot: relapseCount})
		if got := w.Judge().Of(2); got != Well() {
			t.Errorf("after it has run for a while, it is %+v", got)
		}
	})
}

func TestMonitor_CountsTheCrashesBetweenTwoReports(t *testing.T) {
	for name, c := range map[string]struct {
		stopping bool // whether the first report announces a shutdown
		gap      time.Duration
		restarts uint64
		want     int
	}{
		"a crash loop behind a partition":  {gap: 2 * time.Minute, restarts: 8, want: 8},
		"too few crashes":                  {gap: 2 * time.Minute, restarts: relapseCount - 1},
		"an hour in a crash loop":          {gap: time.Hour, restarts: 360, want: 30},
		"an hour with occasional restarts": {gap: time.Hour, restarts: 8},
		"failed starts during maintenance": {stopping: true, gap: 2 * time.Minute, restarts: 8},
		"an implausible boot epoch":        {gap: time.Second, restarts: 1 << 63, want: mostRelapses},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := watch(t)
				w.hear(t, 2, api.Measurements{Boot: 1, Stopping: c.stopping})
				pass(c.gap)
				w.hear(t, 2, api.Measurements{Boot: 1 + c.restarts})
				if got := w.Judge().Of(2).Restarts; got != c.want {
					t.Errorf("%d crashes count, want %d", got, c.want)
				}

				pass(recoverAfter)
				w.hear(t, 2, api.Measurements{Boot: 1 + c.restarts})
				if got := w.Judge().Of(2); got != Well() {
					t.Errorf("a minute later, the member is %+v", got)
				}
			})
		})
	}
}

func TestMonitor_RecoversAfterItHasBeenWellForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.hangs.Store(true)
		w.HandedOver(7)
		w.HandedOver(7)
		pass(10 * time.Minute)
		w.hangs.Store(false)
		pass(recoverAfter - time.Second)
		if m := w.Measure(); !m.Recovering || len(m.TransfersAgoMS) != 1 {
			t.Errorf("soon after the cure: %+v, want one handover and no recovery yet", m)
		}

		pass(transferWindow)
		if m := w.Measure(); m.Recovering || len(m.TransfersAgoMS) != 0 {
			t.Errorf("an hour later: %+v", m)
		}
	})
}
