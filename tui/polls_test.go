package tui

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/operations"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// polledCluster is a cluster whose time a test advances. Its one operation is named after the time of the poll.
type polledCluster struct {
	now     time.Time
	failure string
	asked   []viewmodel.Query
}

func (c *polledCluster) Look(context.Context) (viewmodel.Sample, error) {
	return viewmodel.Sample{At: c.now, Status: new(scenes.Status(scenes.Members(3), 0))}, nil
}

func (c *polledCluster) Poll(_ context.Context, q viewmodel.Query) viewmodel.Report {
	r := viewmodel.Report{Query: q, At: c.now.Add(time.Millisecond), Error: c.failure}
	if q.Tab == "operations" {
		c.asked = append(c.asked, q)
		r.Data = operations.Report{Operations: []api.Operation{operation("a", "heal", "at-"+c.now.Sub(scenes.Start()).String(), api.OperationDone, 0)}}
	}
	return r
}

// watch returns a model of the cluster.
func (c *polledCluster) watch(t *testing.T) model {
	c.now = scenes.Start()
	o := options(c)
	o.Poller = c
	return sized(t, o)
}

// pass lets seconds pass, each with a sample and the polls that are due.
func (c *polledCluster) pass(t *testing.T, m model, seconds int) model {
	for range seconds {
		c.now = c.now.Add(time.Second)
		sample, err := m.opts.Source.Look(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		m.state, m.kept, m.now = m.state.Add(sample), keep(m.kept, sample), c.now
		next, cmd := m.draw().poll(false)
		m = finish(t, next, cmd)
	}
	return m
}

func pressAndPoll(t *testing.T, m model, key string) model {
	next, cmd := m.onKey(key)
	return finish(t, next.(model), cmd)
}

func TestPolls_OnlyTheVisibleTabIsPolledInDetail(t *testing.T) {
	var c polledCluster
	m := c.pass(t, c.watch(t), 15)
	slow, detail := viewmodel.Query{Tab: "operations"}, viewmodel.Query{Tab: "operations", Detail: true}
	expect := func(when string, want ...viewmodel.Query) {
		t.Helper()
		if !slices.Equal(c.asked, want) {
			t.Errorf("%s: asked %v, want %v", when, c.asked, want)
		}
		c.asked = nil
	}
	expect("hidden for 15s", slow, slow)
	m = pressAndPoll(t, m, "4")
	expect("shown", detail)
	m = c.pass(t, m, 4)
	expect("visible for 4s", detail, detail)
	m = pressAndPoll(t, m, "r")
	expect("after r", detail)
	c.pass(t, pressAndPoll(t, m, "1"), 4)
	expect("hidden again")
}

func TestPolls_AFailureIsSaid(t *testing.T) {
	c := polledCluster{failure: "connection refused"}
	m := c.pass(t, pressed(c.watch(t), "4"), 1)
	shows(t, m, "The update failed: connection refused", "!There are none")
	c.failure = ""
	m = c.pass(t, m, 2)
	shows(t, m, "heal at-3s", "!failed")
	c.failure = "timeout"
	shows(t, c.pass(t, m, 3), "heal at-3s", "As of 2.9s ago. The update failed: timeout")
}

// A poll that hangs blocks no key, is not repeated, and is cancelled by a new query.
func TestPolls_OneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c polledCluster
		m := c.pass(t, c.watch(t), 1)
		m.opts.Poller = pollerFunc(func(ctx context.Context, q viewmodel.Query) viewmodel.Report {
			<-ctx.Done()
			return viewmodel.Report{Query: q, Error: "cancelled"}
		})
		m.tabs = m.tabs[:4]
		m.tabs[2] = m.tabs[1] // only Operations polls
		m.now = m.now.Add(time.Minute)
		m, hidden := m.poll(false)
		ended := make(chan tea.Msg)
		go func() { ended <- hidden() }()
		m.now = m.now.Add(time.Minute)
		if _, cmd := m.poll(false); cmd != nil {
			t.Error("a second poll began beside the first")
		}
		shows(t, pressed(m, "4"), "heal at-1s")
		if msg := <-ended; msg != nil {
			t.Errorf("the cancelled poll reports %v", msg)
		}
	})
}

func TestPolls_PauseAndThePast(t *testing.T) {
	testenv.Slow(t)
	var c polledCluster
	m := c.pass(t, pressed(c.watch(t), "4"), 5)
	m = c.pass(t, pressAndPoll(t, pressed(m, " "), "r"), 4)
	shows(t, m, "heal at-5s", "4.0s AGO")
	shows(t, pressed(m, "["), "heal at-3s")
	shows(t, pressed(m, " "), "heal at-9s", "!AGO  14")

	m = c.pass(t, pressed(m, " "), 400)
	if n := len(m.tabs[3].good.all); n > 152 {
		t.Errorf("%d reports are kept, more than those of five minutes", n)
	}
}

// A pause that outlasts the five minutes of history still shows its reports.
func TestPolls_ALongPause(t *testing.T) {
	testenv.Slow(t)
	var c polledCluster
	m := c.pass(t, pressed(c.watch(t), "4"), 5)
	shows(t, c.pass(t, pressed(m, " "), 320), "heal at-5s")
}

func TestPolls_AreRecordedAndReplayed(t *testing.T) {
	var (
		c    polledCluster
		file bytes.Buffer
	)
	m := pressed(c.watch(t), "4")
	recorder, err := Record(&c, &file, c.now, time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	m.opts.Source, m.opts.Poller = recorder, recorder.Polls(&c)
	c.pass(t, m, 6)
	rec, err := ReadRecording(&file)
	if err != nil {
		t.Fatal(err)
	}
	o := options(nil)
	o.Replay = rec.Samples
	m = pressed(sized(t, o), "4")
	for range rec.Samples {
		next, _ := m.Update(playMsg(m.replay.turn))
		m = next.(model)
	}
	shows(t, m, "heal at-5s", "REPLAY")
	shows(t, pressed(m, "[", "["), "heal at-3s")
}
