package eventhub_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/testenv"
)

func anyCluster(string) error { return nil }

func (l *lone) publish(t *testing.T, body string) api.Published {
	t.Helper()
	p, err := l.Publish(t.Context(), []byte(body), anyCluster)
	if err != nil {
		t.Fatalf("publish %s: %v", body, err)
	}
	return p
}

func TestPublish(t *testing.T) {
	t.Parallel()
	l := newLone()
	first := `{"cluster":"pg-17","seq":70,"kind":"failover","health":"degraded","text":"standby <missing>","labels":{"region":"eu"},"state":{"up": 1},"expect":"3m"}`
	if got, want := l.publish(t, first), (api.Published{Taken: 1, Last: map[string]uint64{"pg-17": 70}}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	again := first + "\n" + `{"cluster":"pg-17","seq":71,"kind":"recovered","health":"ok"}` + "\n" + `{"cluster":"pg-18"}`
	got := l.publish(t, again)
	if got.Taken != 1 || got.Repeated != 1 || got.Last["pg-17"] != 71 || len(got.Refused) != 1 || got.Refused[0].Record != 2 || got.Refused[0].Code != api.CodeNotFound {
		t.Errorf("%+v, want one taken, one repeated, and the heartbeat of an unknown cluster refused", got)
	}
	h, err := l.History("pg-17", 0, 1)
	if err != nil || len(h.Events) != 1 || h.Events[0].Kind != "recovered" || h.Next == "" {
		t.Fatalf("%+v, %v", h, err)
	}
	if h, err = l.History("pg-17", 1, 10); err != nil || len(h.Events) != 1 || h.Next != "" {
		t.Fatalf("%+v, %v", h, err)
	}
	e := h.Events[0]
	if e.Text != "standby <missing>" || string(e.State) != `{"up":1}` || e.Labels["region"] != "eu" || e.Expect != "3m0s" || !e.At.Equal(l.now) || e.Health != api.HealthDegraded {
		t.Errorf("%+v is not what was published", e)
	}
	if _, err := l.History("pg-99", 0, 1); problemOf(err).Code != api.CodeNotFound {
		t.Errorf("history of an unknown cluster: %v", err)
	}
	foreign := errors.New("not your cluster")
	if _, err := l.Publish(t.Context(), []byte(first), func(string) error { return foreign }); !errors.Is(err, foreign) {
		t.Errorf("an event of another cluster: %v", err)
	}
}

func problemOf(err error) *api.Problem {
	if e, ok := errors.AsType[api.ClientError](err); ok {
		return e.Problem()
	}
	return &api.Problem{}
}

func TestPublish_Refuses(t *testing.T) {
	t.Parallel()
	l := newLone()
	good := `{"cluster":"a","kind":"k","health":"ok"}`
	for _, tc := range []struct{ body, field, detail string }{
		{``, "", "no event"},
		{`{"cluster":"a"`, "", "EOF"},
		{`[[` + good + `]]`, "", "an array"},
		{`{"kind":"k","health":"ok"}`, "cluster", "empty"},
		{`{"cluster":"a\u0007","kind":"k","health":"ok"}`, "cluster", "printed"},
		{`{"cluster":"a","health":"ok"}`, "kind", "missing"},
		{`{"cluster":"a","kind":"K 1","health":"ok"}`, "kind", "lower-case"},
		{`{"cluster":"a","kind":"k"}`, "health", "not one of"},
		{`{"cluster":"a","kind":"k","health":"fine"}`, "health", "not one of"},
		{`{"cluster":"a","kind":"k","health":"ok","state":[1]}`, "state", "not an object"},
		{`{"cluster":"a","kind":"k","health":"ok","expect":"3"}`, "expect", "not a duration"},
		{`{"cluster":"a","kind":"k","health":"ok","at":"9999-12-31T23:59:59-23:00"}`, "at", "year 10000"},
		{`{"cluster":"a","kind":"k","health":"ok","at":"0001-01-01T00:00:00+23:00"}`, "at", "year 0"},
		{`{"cluster":"a","kind":"k","health":"ok","colour":"red"}`, "colour", "no such field"},
		{good + "\n" + `{"cluster":"b","kind":"k"}`, "health", "event 2 of the request"},
		{`{"cluster":"a","kind":"k","health":"ok","text":"` + strings.Repeat("x", 17<<10) + `"}`, "", "16384 bytes"},
	} {
		_, err := l.Publish(t.Context(), []byte(tc.body), anyCluster)
		if p := problemOf(err); p.Field != tc.field || !strings.Contains(p.Detail, tc.detail) {
			t.Errorf("%.80s: %v, want a problem of %q with %q", tc.body, err, tc.field, tc.detail)
		}
	}
	l.state.Limit = 0
	if _, err := l.Publish(t.Context(), []byte(good), anyCluster); problemOf(err).Code != api.CodeTooManyClusters || problemOf(err).Status != 429 {
		t.Errorf("a hub that is full: %v", err)
	}
}

func (l *lone) page(t *testing.T, q eventhub.PageQuery) (out api.EventsPage) {
	t.Helper()
	p, err := l.Page(q)
	if err == nil {
		err = json.Unmarshal(p.JSON(), &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// A cluster that announced its next event and sends nothing becomes unknown; with a heartbeat it gets its health back.
func TestTick_ReportsSilence(t *testing.T) {
	t.Parallel()
	l := newLone()
	l.publish(t, `{"cluster":"a","kind":"k","health":"degraded","expect":"1m","labels":{"region":"eu"}}`+"\n"+`{"cluster":"b","kind":"k","health":"ok"}`)
	is := func(when, kind, health string) {
		t.Helper()
		if err := l.Tick(t.Context(), l.now); err != nil {
			t.Fatal(err)
		}
		if h, err := l.History("a", 0, 1); err != nil || h.Events[0].Kind != kind || h.Events[0].Health != health || h.Events[0].Labels["region"] != "eu" {
			t.Errorf("%s: %+v, %v, want %s %s", when, h.Events, err, kind, health)
		}
	}
	is("at once", "k", "degraded")
	l.now = l.now.Add(50 * time.Second)
	l.publish(t, `{"cluster":"a"}`)
	l.now = l.now.Add(50 * time.Second)
	is("50 s after a heartbeat", "k", "degraded")

	l.now, l.term = l.now.Add(20*time.Second), 2
	is("when another member has been elected", "k", "degraded")
	l.now = l.now.Add(59 * time.Second)
	is("59 s later", "k", "degraded")
	l.now = l.now.Add(2 * time.Second)
	is("61 s later", api.SilentEvent, "unknown")
	revision := l.state.Head.Revision
	l.now = l.now.Add(time.Hour)
	is("an hour later", api.SilentEvent, "unknown")
	if l.state.Head.Revision != revision {
		t.Error("silence was reported twice")
	}
	l.publish(t, `{"cluster":"a"}`)
	is("after a heartbeat", api.ResumedEvent, "degraded")

	l.term = 0
	l.now = l.now.Add(time.Hour)
	is("on a member that does not lead", api.ResumedEvent, "degraded")
}

// The history is limited by age and size; the rows stay, and removals are known for a week.
func TestTick_TrimsHistory(t *testing.T) {
	t.Parallel()
	l := newLone()
	tick := func() {
		t.Helper()
		for range 2 { // the first one may only begin the term
			if err := l.Tick(t.Context(), l.now); err != nil {
				t.Fatal(err)
			}
		}
	}
	tick()
	for i := range 5 {
		l.publish(t, fmt.Sprintf(`{"cluster":"c%d","kind":"k","health":"ok"}`, i))
		l.now = l.now.Add(24 * time.Hour)
	}
	if _, err := l.Forget(t.Context(), "c4"); err != nil {
		t.Fatal(err)
	}
	begin := l.page(t, eventhub.PageQuery{Limit: 10})
	l.now = l.now.Add(4*24*time.Hour + time.Hour)
	tick()
	if first, n := l.state.Head.First, len(l.state.Changes); first != 4 || n != 3 {
		t.Errorf("the history begins at revision %d and has %d changes, want 4 and 3", first, n)
	}
	if n := len(l.state.Clusters); n != 5 {
		t.Errorf("%d rows, want 5, with the removed one", n)
	}
	if h, err := l.History("c0", 0, 5); err != nil || len(h.Events) != 0 || h.Next != "" {
		t.Errorf("%+v, %v", h, err)
	}
	l.now = l.now.Add(3 * 24 * time.Hour)
	tick()
	if n := len(l.state.Clusters); n != 4 {
		t.Errorf("%d rows, want 4: the removal is forgotten", n)
	}
	if _, err := l.Changes(begin.NextCursor, 10); err != nil {
		t.Errorf("a client that has seen the removal: %v", err)
	}
	applied := l.state.Applied()
	for range 3 {
		l.now = l.now.Add(time.Minute)
		tick()
	}
	if n := l.state.Applied() - applied; n > 0 {
		t.Errorf("the hub has written %d more records, but nothing has changed", n)
	}
	old := strings.Replace(begin.NextCursor, "-6-6", "-5-5", 1)
	if _, err := l.Changes(old, 10); problemOf(err).Code != api.CodeRestart {
		t.Errorf("a client that may have missed the removal, at %s: %v", old, err)
	}
}

func TestStatus(t *testing.T) {
	t.Parallel()
	l := newLone()
	for i, health := range []string{"ok", "ok", "degraded", "critical", "degraded", "unknown"} {
		l.now = l.now.Add(time.Second)
		l.publish(t, fmt.Sprintf(`{"cluster":"c%d","kind":"k","health":"%s","labels":{"region":"r%d"}}`, i, health, i%2))
	}
	for _, tc := range []struct {
		q              eventhub.StatusQuery
		health, counts string
		rows           string
		more           int
	}{
		{eventhub.StatusQuery{Limit: 9}, "critical", "map[critical:1 degraded:2 ok:2 unknown:1]", "c3 c5 c4 c2 c1 c0", 0},
		{eventhub.StatusQuery{Limit: 3}, "critical", "map[critical:1 degraded:2 ok:2 unknown:1]", "c3 c5 c4", 3},
		{eventhub.StatusQuery{Limit: 9, Match: "region=r0"}, "degraded", "map[critical:0 degraded:2 ok:1 unknown:0]", "c4 c2 c0", 0},
		{eventhub.StatusQuery{Limit: 9, Match: "c[0-1],region=r1"}, "ok", "map[critical:0 degraded:0 ok:1 unknown:0]", "c1", 0},
		{eventhub.StatusQuery{Limit: 9, Match: "d*"}, "unknown", "map[critical:0 degraded:0 ok:0 unknown:0]", "", 0},
	} {
		s, err := l.Status(tc.q)
		var rows []string
		for _, r := range s.Rows {
			rows = append(rows, r.Cluster)
		}
		if err != nil || s.Health != tc.health || fmt.Sprint(s.Counts) != tc.counts || strings.Join(rows, " ") != tc.rows || s.More != tc.more {
			t.Errorf("%+v: %s %v %v, %d more, %v", tc.q, s.Health, s.Counts, rows, s.More, err)
		}
	}
	s, err := l.Status(eventhub.StatusQuery{By: "region"})
	if err != nil || len(s.Groups) != 2 || s.Groups[1].Value != "r1" || s.Groups[1].Counts["critical"] != 1 {
		t.Errorf("by region: %+v, %v", s.Groups, err)
	}
	if _, err := l.Status(eventhub.StatusQuery{Match: "["}); problemOf(err).Field != "match" {
		t.Errorf("a pattern that is none: %v", err)
	}
}

// A generation does not change while clients read it. There are three at most, and those that no client reads go.
func TestPage_Generations(t *testing.T) {
	t.Parallel()
	l := newLone()
	publish := func(n int) {
		for i := range 3 {
			l.publish(t, fmt.Sprintf(`{"cluster":"c%d","kind":"k%d","health":"ok"}`, i, n))
		}
	}
	publish(0)
	first := l.page(t, eventhub.PageQuery{Limit: 2})
	for n := 1; n <= 5; n++ {
		publish(n)
		l.now = l.now.Add(11 * time.Second)
		if p := l.page(t, eventhub.PageQuery{Limit: 2}); (p.Events[0].Kind == fmt.Sprintf("k%d", n)) != (n <= 2) {
			t.Errorf("generation %d has %s", n, p.Events[0].Kind)
		}
	}
	rest := eventhub.PageQuery{Epoch: first.Epoch, Snapshot: first.Snapshot, Cursor: first.NextCursor, Limit: 2}
	if p := l.page(t, rest); first.Complete || !p.Complete || len(p.Events) != 1 || p.Events[0].Kind != "k0" || p.RewindLowerBound != p.HighWatermark+1 {
		t.Errorf("%+v and then %+v, want three events of the same state", first, p)
	}
	l.now = l.now.Add(time.Hour)
	l.page(t, eventhub.PageQuery{Limit: 2})
	_, err := l.Page(rest)
	if p := problemOf(err); p.Code != api.CodeRestart || p.Epoch != first.Epoch || p.Snapshot == "" {
		t.Errorf("a generation that is gone: %v", err)
	}
	if _, err := l.Changes("7", 1); problemOf(err).Field != "after" {
		t.Errorf("a cursor that is none: %v", err)
	}
}

// A hub that copies a source accepts nothing else, and serves nothing until it has everything.
func TestHub_CopiesASource(t *testing.T) {
	t.Parallel()
	l := newLone(func(o *eventhub.Options) { o.Source = true })
	add := func(r command.Record) { l.state.Apply(r, l.now.UnixMilli()) }
	add(command.Event{HubEvent: entity.HubEvent{ID: 7, Event: entity.Event{Cluster: "a", Kind: "k", Health: entity.HealthOK, Expect: 1}}})
	if _, err := l.Publish(t.Context(), []byte(`{"cluster":"a","kind":"k","health":"ok"}`), anyCluster); problemOf(err).Code != api.CodeHubReadOnly {
		t.Errorf("publish: %v", err)
	}
	if _, err := l.Forget(t.Context(), "a"); problemOf(err).Code != api.CodeHubReadOnly {
		t.Errorf("forget: %v", err)
	}
	if _, err := l.Page(eventhub.PageQuery{Limit: 1}); problemOf(err).Code != api.CodeNotReady || !strings.Contains(err.Error(), "1 of them") {
		t.Errorf("a page while the hub loads: %v", err)
	}
	add(command.EventTrim{HubTrim: entity.HubTrim{Settled: 5}})
	if p := l.page(t, eventhub.PageQuery{Limit: 1}); len(p.Events) != 1 || p.RewindLowerBound != 5 || p.HighWatermark != 7 {
		t.Errorf("%+v", p)
	}
	for range 3 {
		l.now = l.now.Add(time.Hour)
		if err := l.Tick(t.Context(), l.now); err != nil || l.state.Head.Revision != 1 {
			t.Errorf("the hub reports silence itself: revision %d, %v", l.state.Head.Revision, err)
		}
	}
}

// A hub has room for 250,000 clusters. Each response says that others may be missing.
func TestHub_Full(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLone()
	for i := range api.MaxClusters {
		l.state.Apply(command.Event{HubEvent: entity.HubEvent{Event: entity.Event{Cluster: fmt.Sprintf("c%06d", i), Kind: "k", Health: entity.HealthOK}}}, 1)
	}
	const extra = `{"cluster":"extra","kind":"k","health":"ok"}`
	if _, err := l.Publish(t.Context(), []byte(extra), anyCluster); problemOf(err).Code != api.CodeTooManyClusters {
		t.Errorf("cluster 250,001: %v", err)
	}
	q, n := eventhub.PageQuery{Limit: api.MaxSnapshotLimit}, 0
	for more := true; more; {
		p, err := l.Page(q)
		if err != nil || !bytes.HasSuffix(p.JSON(), []byte(`,"full":true}`+"\n")) {
			t.Fatalf("a page of a full hub does not say so: %v", err)
		}
		n += p.Rows()
		q.Epoch, q.Snapshot, q.Cursor = p.Position()
		more = !p.Complete()
	}
	if s, err := l.Status(eventhub.StatusQuery{}); err != nil || !s.Full || s.More != n || n != api.MaxClusters {
		t.Errorf("%d clusters in pages, %d in the status, full %t, %v", n, s.More, s.Full, err)
	}
	if _, err := l.Forget(t.Context(), "c000007"); err != nil {
		t.Fatal(err)
	}
	l.publish(t, extra)
}

// All clusters become silent at once, and send heartbeats again at once. Their events do not fit into one entry.
func TestTick_ManySilentClusters(t *testing.T) {
	t.Parallel()
	l := newLone()
	const n = 500
	var heartbeats strings.Builder
	for i := range n {
		l.publish(t, fmt.Sprintf(`{"cluster":"c%d","kind":"k","health":"ok","expect":"1m","state":{"log":"%s"}}`, i, strings.Repeat("x", 4000)))
		fmt.Fprintf(&heartbeats, `{"cluster":"c%d"}`, i)
	}
	is := func(health string) {
		t.Helper()
		for range 2 { // the first one may only begin the term
			if err := l.Tick(t.Context(), l.now); err != nil {
				t.Fatal(err)
			}
		}
		if s, err := l.Status(eventhub.StatusQuery{}); err != nil || s.Counts[health] != n {
			t.Errorf("%v, %v; want all to be %s", s.Counts, err, health)
		}
	}
	is("ok")
	l.now = l.now.Add(time.Hour)
	is("unknown")
	if p := l.publish(t, heartbeats.String()); p.Taken != n {
		t.Errorf("%d heartbeats were taken", p.Taken)
	}
	is("ok")
}
