package scan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var epoch = time.Unix(1_760_000_000, 0)

// Each row of the table of states. go test -v prints the transcript.
func TestMachine_Transcript(t *testing.T) {
	for row, transcripts := range map[State][]string{
		Idle:           {"start: idle, notify: queued"},
		Queued:         {"notify: queued, notify: queued, start: running, end: idle, start: idle"},
		Running:        {"notify: queued, start: running, notify: running-pending", "notify: queued, start: running, interrupt: queued", "notify: queued, start: running, fail: idle"},
		RunningPending: {"notify: queued, start: running, notify: running-pending, notify: running-pending, end: queued, start: running, end: idle", "notify: queued, start: running, notify: running-pending, fail: idle"},
	} {
		t.Run(row.String(), func(t *testing.T) {
			for _, want := range transcripts {
				m, d := &Machine{Limits: Limits{1, 10}}, &Dispatcher{}
				var got []string
				for step := range strings.SplitSeq(want, ", ") {
					event, _, _ := strings.Cut(step, ":")
					switch event {
					case "notify":
						m.Notify(d)
					case "start":
						m.Attend(d, "f", Throughput)
						m.Start(epoch)
					default:
						m.Finish(d, Result{Interrupted: event != "end", Failed: event == "fail"}, epoch)
					}
					got = append(got, fmt.Sprintf("%s: %s", event, d.state))
				}
				if t.Log(strings.Join(got, ", ")); strings.Join(got, ", ") != want {
					t.Errorf("want %s", want)
				}
			}
		})
	}
}

// ask returns a new dispatcher that waits for a worker.
func (m *Machine) ask(feed string, class Class) *Dispatcher {
	d := &Dispatcher{}
	m.Notify(d)
	m.Attend(d, feed, class)
	return d
}

func (m *Machine) mustStart(t *testing.T, want *Dispatcher, now time.Time) {
	t.Helper()
	if d, _ := m.Start(now); d != want {
		t.Fatalf("started %+v, want %+v", d, want)
	}
}

func TestMachine_LowLatencyFirstButNobodyStarves(t *testing.T) {
	m := &Machine{Limits: Limits{1, 100}}
	m.ask("c", CatchUp)
	m.ask("t", Throughput)
	m.ask("l", LowLatency)
	got := ""
	for range 13 {
		d, _ := m.Start(epoch)
		got += d.kind.feed
		m.Finish(d, Result{Interrupted: true}, epoch)
		m.Attend(d, d.kind.feed, d.kind.class)
	}
	if want := "llltclltclltc"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMachine_TheEndOfTheLogDoesNotWaitForCatchingUp(t *testing.T) {
	m := &Machine{Limits: Limits{1, 10}}
	m.mustStart(t, m.ask("f", CatchUp), epoch)
	m.ask("f", CatchUp)
	m.mustStart(t, m.ask("f", Throughput), epoch)
	third := m.ask("f", LowLatency)
	m.mustStart(t, nil, epoch)
	if first, second := m.Deferred(third, epoch), m.Deferred(third, epoch); first != Busy || second != "" {
		t.Errorf("deferred for %q and then %q", first, second)
	}
}

func TestMachine_CatchingUpRestsOnlyWhileWritesRun(t *testing.T) {
	for applied, want := range map[uint64]time.Duration{7: 0, 8: 18 * time.Millisecond} {
		m := &Machine{Limits: Limits{1, 10}, frontier: 7}
		d := m.ask("f", CatchUp)
		m.mustStart(t, d, epoch)
		now := epoch.Add(time.Millisecond) // and as long to send
		m.Finish(d, Result{Interrupted: true, Bytes: 250_000, Applied: applied}, now)
		m.Attend(d, "f", CatchUp)
		if want > 0 {
			if started, again := m.Start(now); started != nil || again.Sub(now) != want || m.Deferred(d, now) != Writes {
				t.Fatalf("started %v, again after %s, want %s", started, again.Sub(now), want)
			}
		}
		m.mustStart(t, d, now.Add(want))
	}
}

// Each failure ends a stream, so each attempt is that of another reader.
func TestMachine_BacksOffAfterAFailure(t *testing.T) {
	m, now := &Machine{Limits: Limits{1, 10}}, epoch
	var waits []time.Duration
	for _, failed := range []bool{true, true, true, true, true, true, true, true, false, true, false} {
		d, before := m.ask("broken", Throughput), now
		if started, again := m.Start(now); started == nil {
			other := m.ask("healthy", Throughput)
			m.mustStart(t, other, now)
			m.Finish(other, Result{}, now)
			now = again
			m.mustStart(t, d, now)
		}
		waits = append(waits, now.Sub(before))
		m.Finish(d, Result{Failed: failed}, now)
	}
	if got, want := fmt.Sprint(waits), "[0s 50ms 100ms 200ms 400ms 800ms 1.6s 2s 2s 0s 50ms]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// In any order of events, a dispatcher has one scan at a time, the scans are bounded, and a scan begins after each
// notification unless the reader was told of a failure.
func TestMachine_Properties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &Machine{Limits: Limits{rapid.IntRange(1, 3).Draw(t, "workers"), rapid.IntRange(1, 100).Draw(t, "percent")}}
		all, now, applied := make([]*Dispatcher, 6), epoch, uint64(1)
		for i := range all {
			all[i] = &Dispatcher{}
		}
		owed := map[*Dispatcher]bool{}
		var running []*Dispatcher
		start := func() (*Dispatcher, time.Time) {
			d, again := m.Start(now)
			if d != nil {
				if slices.Contains(running, d) {
					t.Fatalf("a second scan of %+v", d)
				}
				running = append(running, d)
				if len(running) > m.Workers+1 || len(running) > m.Workers && d.kind.class == CatchUp {
					t.Fatalf("%d scans with %d workers", len(running), m.Workers)
				}
				delete(owed, d)
			}
			return d, again
		}
		finish := func(d *Dispatcher, r Result) {
			running = without(running, d)
			m.Finish(d, r, now)
			if r.Failed {
				delete(owed, d)
			} else if r.Interrupted {
				owed[d] = true
			}
		}
		pick := func(t *rapid.T) *Dispatcher { return all[rapid.IntRange(0, len(all)-1).Draw(t, "dispatcher")] }
		t.Repeat(map[string]func(*rapid.T){
			"notify": func(t *rapid.T) { d := pick(t); m.Notify(d); owed[d] = true },
			"attend": func(t *rapid.T) { m.Attend(pick(t), "f", Class(rapid.IntRange(0, 2).Draw(t, "class"))) },
			"leave":  func(t *rapid.T) { m.Leave(pick(t)) },
			"start":  func(*rapid.T) { start() },
			"write":  func(*rapid.T) { applied, now = applied+1, now.Add(time.Millisecond) },
			"finish": func(t *rapid.T) {
				if len(running) > 0 {
					finish(running[0], Result{rapid.Bool().Draw(t, "interrupted"), rapid.Bool().Draw(t, "failed"), 1000, applied})
				}
			},
		})
		for range 100 {
			for len(running) > 0 {
				finish(running[0], Result{})
			}
			for _, d := range all {
				m.Attend(d, "f", CatchUp)
			}
			if d, again := start(); d == nil && !again.IsZero() {
				now = again
			}
		}
		if len(owed) > 0 || len(m.waiting)+len(m.running) > 0 {
			t.Fatalf("%d wake-ups are lost; %d wait and %d run", len(owed), len(m.waiting), len(m.running))
		}
	})
}
