package verbs_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// eventCluster is a set of members that serve their events.
type eventCluster struct {
	members []*eventMember
}

type eventMember struct {
	cluster *eventCluster
	name    string
	url     string
	server  *httptest.Server
	floor   int // least number after which it has everything

	mu     sync.Mutex
	events []api.Event
	more   chan struct{} // closed and replaced when an event comes
}

func newEventCluster(t *testing.T, names ...string) *eventCluster {
	t.Helper()
	c := &eventCluster{}
	for _, name := range names {
		m := &eventMember{cluster: c, name: name, more: make(chan struct{})}
		s := httptest.NewServer(m)
		t.Cleanup(s.Close)
		m.url = s.URL
		m.server = s
		c.members = append(c.members, m)
	}
	return c
}

// saw adds an event; a fact that is not empty is shared.
func (m *eventMember) saw(at time.Time, kind, text, fact string) {
	m.record(at, kind, text, fact, `{}`)
}

// record adds an event with fields.
func (m *eventMember) record(at time.Time, kind, text, fact, fields string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events = append(m.events, api.Event{
		ID: fmt.Sprintf("3-%d", m.floor+len(m.events)+1), At: at, Member: m.name, Kind: kind, Level: "info", Text: text, Fact: fact, Fields: json.RawMessage(fields),
	})
	close(m.more)
	m.more = make(chan struct{})
}

// after returns the events after a number, and a channel that is closed when there are more.
func (m *eventMember) after(n int) ([]api.Event, chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.events[n-m.floor:]), m.more
}

func (m *eventMember) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set(api.HeaderMember, m.name)
	enc := json.NewEncoder(w)
	if r.URL.Path == "/cluster/members" {
		var answer api.Members
		for _, m := range m.cluster.members {
			answer.Roster.Members = append(answer.Roster.Members, api.Member{Name: m.name, HTTPAddr: strings.TrimPrefix(m.url, "http://")})
		}
		enc.Encode(answer)
		return
	}
	if serveKept(w, r) {
		return
	}
	q := r.URL.Query()
	limit, _ := strconv.Atoi(q.Get("limit"))
	from := m.floor
	if after := q.Get("after"); after != "" {
		if from, _ = strconv.Atoi(strings.TrimPrefix(after, "3-")); from < m.floor {
			p := api.NewProblem(api.CodeCompacted, "events after "+after+" are no longer stored")
			p.Floor = fmt.Sprintf("3-%d", m.floor)
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(p.Status)
			enc.Encode(p)
			return
		}
	}
	if all, _ := m.after(m.floor); from > m.floor+len(all) {
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusBadRequest)
		enc.Encode(api.BadField("after", "this member has no such event"))
		return
	}
	events, more := m.after(from)
	if q.Get("after") != "" {
		events = events[:min(limit, len(events))]
	} else {
		events = events[max(0, len(events)-limit):]
	}
	for {
		for _, e := range events {
			enc.Encode(e)
			from, _ = strconv.Atoi(strings.TrimPrefix(e.ID, "3-"))
		}
		if q.Get("follow") == "" {
			return
		}
		w.(http.Flusher).Flush()
		select {
		case <-r.Context().Done():
			return
		case <-more:
		}
		events, more = m.after(from)
	}
}

var eventStart = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// threeTell is a cluster of three in which a member was lost.
func threeWithEvents(t *testing.T, start time.Time) *eventCluster {
	c := newEventCluster(t, "us-east", "us-west", "ap-south")
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	east, west, south := c.members[0], c.members[1], c.members[2]
	south.floor = 7
	east.saw(at(0), "started", "started, boot 3, version 0.1.0", "")
	west.saw(at(2), "started", "started, boot 3, version 0.1.0", "")
	const elected = `{"name":"us-east","term":7}`
	south.record(at(40), "leader_elected", "us-east leads term 7", "leader_elected/0/7/1", elected)
	east.record(at(30), "leader_elected", "us-east leads term 7", "leader_elected/0/7/1", elected)
	west.record(at(41), "leader_elected", "us-east leads term 7", "leader_elected/0/7/1", elected)
	east.record(at(5000), "peer_lost", "has lost ap-south at ap-south:9600: refused", "", `{"name":"ap-south"}`)
	return c
}

func TestEvents_EveryFormat(t *testing.T) {
	t.Parallel()
	c := threeWithEvents(t, eventStart)
	for _, format := range []string{"table", "wide", "json", "yaml", "name"} {
		exit, out, errs := run(t, []string{c.members[0].url}, "events", "-o", format)
		if exit != 0 || errs != "" {
			t.Errorf("exit %d, stderr %q", exit, errs)
		}
		golden(t, "events."+format+".golden", out)
	}
}

func TestEvents_Chosen(t *testing.T) {
	t.Parallel()
	c := threeWithEvents(t, eventStart)
	// One is dead, and does not delay the others.
	c.members = append(c.members, &eventMember{cluster: c, name: "dead", url: dead(t)})
	recent := time.Now().Add(-time.Minute)
	c.members[1].saw(recent, "term_raised", "is in term 8, was in 7", "")
	for _, tc := range []struct {
		args string
		exit int
		out  string // names, in order
		errs string
	}{
		{"--limit 2", 0, "us-east/3-3 us-west/3-3", "dead: its events could not be read: "},
		{"us-west", 0, "us-west/3-1 us-west/3-2 us-west/3-3", ""},
		{"us-west us-east --limit 1", 0, "us-west/3-3", ""},
		{"--since 5m", 0, "us-west/3-3", "dead"},
		{"--after us-west/3-1", 0, "us-west/3-2 us-west/3-3", ""},
		{"--after us-west/3-1 --limit 1", 0, "us-west/3-2", ""},
		{"us-west --after 3-1", 0, "us-west/3-2 us-west/3-3", ""},
		{"--after us-west/3-2 --after us-east/3-2", 0, "us-east/3-3 us-west/3-3", ""},
		{"--after ap-south/3-2", 0, "ap-south/3-7 ap-south/3-8", ""},
		{"us-east dead --limit 1", 3, "us-east/3-3", "no process is listening there"},
		{"dead", 7, "", "no process is listening there"},
		{"us-eest", 5, "", "did you mean: us-east, us-west"},
		{"--after 3-1", 64, "", "expected MEMBER/ID"},
		{"--after us-east/3-1 us-west", 64, "", "not one of the given members"},
		{"--after us-east/3-1 --after us-east/3-2", 64, "", "twice"},
		{"--limit 0", 64, "", "--follow"},
		{"--limit 5000", 64, "", "expected 0 to 4096"},
		{"--since -1m", 64, "", "positive"},
	} {
		exit, out, errs := run(t, []string{c.members[0].url}, append([]string{"events", "-o", "name"}, strings.Fields(tc.args)...)...)
		if got := strings.Join(strings.Fields(out), " "); exit != tc.exit || got != tc.out || !strings.Contains(errs, tc.errs) || tc.errs == "" && errs != "" {
			t.Errorf("events %s: exit %d, %s; want %d, %s\nstderr %s", tc.args, exit, got, tc.exit, tc.out, errs)
		}
	}
}

// A member that does not respond has a row in the place of its events, and the command did what it was asked for.
func TestEvents_NamesWhoIsMissing(t *testing.T) {
	t.Parallel()
	c := threeWithEvents(t, eventStart)
	c.members = append(c.members, &eventMember{cluster: c, name: "dead", url: dead(t)})
	for _, format := range []string{"table", "json"} {
		exit, out, errs := run(t, []string{c.members[0].url}, "events", "--limit", "1", "-o", format)
		rows, _, _ := strings.Cut(out, "\n\n") // The summary follows.
		lines := strings.Split(strings.TrimSpace(rows), "\n")
		if last := lines[len(lines)-1]; exit != 0 || !strings.Contains(errs, "dead: its events could not be read") || !strings.Contains(last, "events_lost") || !strings.Contains(last, "dead") || !strings.Contains(last, "no process is listening there") {
			t.Errorf("-o %s: exit %d\n%s%s", format, exit, out, errs)
		}
	}
}

// If a member no longer has some of the events, a separate line says so.
func TestEvents_ReportsAGap(t *testing.T) {
	t.Parallel()
	c := threeWithEvents(t, eventStart)
	_, out, _ := run(t, []string{c.members[0].url}, "events", "--after", "ap-south/3-2")
	if lines := strings.Split(out, "\n"); !strings.Contains(lines[1], "events_lost") || !strings.Contains(lines[1], "events after 3-2 are no longer stored") || !strings.Contains(lines[2], "leader_elected") {
		t.Errorf("%s", out)
	}
}

// awaited is a writer with which a test can wait for output.
type awaited struct {
	mu  sync.Mutex
	buf bytes.Buffer
	ch  chan struct{}
}

func (a *awaited) Write(b []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer func() {
		select {
		case a.ch <- struct{}{}:
		default:
		}
	}()
	return a.buf.Write(b)
}

// await returns what was written, once it holds want.
func (a *awaited) await(t *testing.T, want string) string {
	t.Helper()
	deadline := time.After(5 * time.Second)
	for {
		a.mu.Lock()
		got := a.buf.String()
		a.mu.Unlock()
		if strings.Contains(got, want) {
			return got
		}
		select {
		case <-a.ch:
		case <-deadline:
			t.Fatalf("no %q in\n%s", want, got)
		}
	}
}

// Following shows new events of every member, and a fact that several members report only once.
func TestEvents_Follow(t *testing.T) {
	t.Parallel()
	c := threeWithEvents(t, time.Now())
	io, _, _ := iostreams.Test()
	out := &awaited{ch: make(chan struct{}, 1)}
	io.Out = out
	ctx, cancel := context.WithCancelCause(t.Context())
	done := make(chan int)
	go func() {
		done <- ctl.Run(ctx, newFactory(t, io, []string{c.members[0].url}), verbs.All, []string{"events", "--follow", "--limit", "2", "-o", "wide"})
	}()
	out.await(t, "peer_lost")
	now := time.Now()
	const fact = "leader_elected/0/8/2"
	c.members[1].saw(now, "leader_elected", "us-west leads term 8", fact)
	out.await(t, "leads term 8")
	c.members[0].saw(now, "leader_elected", "us-west leads term 8", fact)
	c.members[0].saw(now, "peer_connected", "connected to ap-south", "")
	c.members[2].saw(now, "state_changed", "is follower in term 8, was leader", "")
	out.await(t, "was leader")
	got := out.await(t, "connected to")
	if strings.Count(got, "leads term 8") != 1 || strings.Count(got, "TIME") != 1 || strings.Contains(got, "started") {
		t.Errorf("%s", got)
	}
	column := strings.Index(got, "TEXT")
	for line := range strings.Lines(got) {
		if line[column-1] != ' ' {
			t.Errorf("a row is out of line: %q", line)
		}
	}
	cancel(errors.New("enough"))
	if exit := <-done; exit != 1 {
		t.Errorf("exit %d", exit)
	}
}

// A lost connection is no error, because the command continues. Programs still get a document for it.
func TestEvents_FollowWarnsOfALostMember(t *testing.T) {
	t.Parallel()
	const warning = "warning: lost the connection to "
	for format, want := range map[string]string{"table": warning, "wide": warning, "json": `"no_endpoint"`} {
		c := threeWithEvents(t, time.Now())
		io, _, _ := iostreams.Test()
		out := &awaited{ch: make(chan struct{}, 1)}
		io.Out, io.Err, io.Notes = out, out, out
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan int, 1)
		go func() {
			done <- ctl.Run(ctx, newFactory(t, io, []string{c.members[0].url}), verbs.All, []string{"events", "--follow", "-o", format})
		}()

		// The command prints when it has the first pages of all members.
		out.await(t, "\n")
		_ = c.members[1].server.Config.Close()

		if got := out.await(t, want); strings.Contains(got, "error:") {
			t.Errorf("-o %s:\n%s", format, got)
		}
		cancel()
		<-done
	}
}

func TestEvents_FollowAReplacedMember(t *testing.T) {
	t.Parallel()
	c := threeWithEvents(t, time.Now())
	io, _, _ := iostreams.Test()
	out := &awaited{ch: make(chan struct{}, 1)}
	io.Out = out
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		ctl.Run(ctx, newFactory(t, io, []string{c.members[0].url}), verbs.All, []string{"events", "--follow", "-o", "wide"})
	})

	m := c.members[1]
	out.await(t, "peer_lost")
	m.saw(time.Now(), "term_raised", "is being followed", "")
	out.await(t, "is being followed")

	m.mu.Lock()
	m.events = []api.Event{{ID: "3-1", Member: m.name, Text: "has a new disk"}}
	m.mu.Unlock()
	m.server.CloseClientConnections()
	out.await(t, "has a new disk")
}

// afterAnOutage is a cluster whose members us-east and us-west were killed, and were started again 50 s later.
func afterAnOutage(t *testing.T) *eventCluster {
	c := newEventCluster(t, "us-east", "us-west", "ap-south")
	at := func(s int) time.Time { return eventStart.Add(time.Duration(s) * time.Second) }
	survivor := c.members[2]
	for _, name := range []string{"us-east", "us-west"} {
		survivor.record(at(0), "peer_lost", "", "", `{"name":"`+name+`"}`)
	}
	survivor.record(at(1), "leader_lost", "", "", `{"name":"us-east","term":7}`)
	survivor.record(at(4), "outage_begun", "", "", `{"cause":"no_majority","away":["us-east","us-west"],"duration_ms":3000}`)
	for range 150 { // The beginning is not among the newest 100 events.
		survivor.record(at(20), "term_raised", "is in term 8, was in 7", "", `{}`)
	}

	survivor.record(at(51), "outage_ended", "", "", `{"cause":"no_majority","duration_ms":50000}`)

	for _, m := range c.members[:2] {
		m.record(at(50), "started", "", "", `{"boot":3,"version":"0.6.0"}`)
	}
	for _, m := range c.members {
		m.record(at(51), "leader_elected", "", "leader_elected/0/8/3", `{"name":"ap-south","term":8}`)
		m.record(at(51), api.EventClusterOutage, "", "cluster_outage/1",
			`{"started_at":"2026-03-01T12:00:01Z","duration_ms":50000,"cause":"no_majority","members":["us-east","us-west"]}`)
	}
	return c
}

func TestEvents_TellTheStory(t *testing.T) {
	t.Parallel()
	url := afterAnOutage(t).members[0].url
	_, out, _ := run(t, []string{url}, "events")
	golden(t, "events.story.golden", out)

	if _, out, _ := run(t, []string{url}, "events", "--limit", "1", "--no-headers"); strings.Count(out, "\n") != 1 || !strings.Contains(out, "writes resumed after 50s") {
		t.Errorf("the last line is\n%s", out)
	}
	if _, out, _ := run(t, []string{url}, "events", "--since", "1h", "--no-headers"); out != "" {
		t.Errorf("the last hour has\n%s", out)
	}
	if _, out, _ := run(t, []string{url}, "events", "--since", "2026-03-01T12:00:10Z", "--until", "12:00:20Z", "--no-headers"); strings.Count(out, "\n") != 2 {
		t.Errorf("want both ends of the outage that spans the period, got\n%s", out)
	}
	for _, format := range []string{"wide", "json"} {
		if _, _, errs := run(t, []string{url}, "events", "--since", "2026-02-01", "-o", format); !strings.Contains(errs, "the last 100 of") {
			t.Errorf("-o %s is truncated silently: %q", format, errs)
		}
		if _, out, _ := run(t, []string{url}, "events", "--limit", "1000", "-o", format); strings.Count(out, "term_raised") != 150 {
			t.Errorf("-o %s lacks single events:\n%s", format, out)
		}
	}
}

func TestEvents_FollowTheStory(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := afterAnOutage(t)
	io, _, _ := iostreams.Test()
	out := &awaited{ch: make(chan struct{}, 1)}
	io.Out = out
	ctx, cancel := context.WithCancelCause(t.Context())
	done := make(chan int)
	go func() {
		done <- ctl.Run(ctx, newFactory(t, io, []string{c.members[0].url}), verbs.All, []string{"events", "--follow", "--limit", "1"})
	}()
	out.await(t, "writes resumed")

	for _, m := range c.members[1:] {
		m.record(time.Now(), "peer_stopping", "", "peer_stopping/1/3", `{"name":"us-east","boot":3}`)
		m.record(time.Now(), "peer_lost", "", "", `{"name":"us-east","expected":true}`)
	}
	out.await(t, "was shut down")
	cancel(errors.New("enough"))
	<-done
	if got := out.await(t, ""); strings.Count(got, "\n") != 3 {
		t.Errorf("want the header and two lines, got\n%s", got)
	}
}
