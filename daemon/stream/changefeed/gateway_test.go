package changefeed_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/testenv"
)

// client is the other end of a Gateway.
type client struct {
	t interface {
		Helper()
		Fatalf(string, ...any)
	}
	*changefeed.Gateway
	got []api.Change
}

func (r *replica) gateway(t *testing.T, q changefeed.Query) *client {
	t.Helper()
	c := &client{t: t}
	g, err := r.source().Gateway(t.Context(), q, func(b []byte) error {
		for line := range strings.Lines(string(b)) {
			var x api.Change
			if err := json.Unmarshal([]byte(line), &x); err != nil {
				return fmt.Errorf("%s: %w", line, err)
			}
			c.got = append(c.got, x)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Gateway = g
	return c
}

func (c *client) subscribe(all ...api.Subscription) {
	c.t.Helper()
	for _, q := range all {
		if err := c.Subscribe(q); err != nil {
			c.t.Fatalf("%+v: %v", q, err)
		}
	}
}

// next returns what the gateway sends next, without the position of the log at the end of the connection's lines.
func (c *client) next() string {
	c.t.Helper()
	c.got = nil
	if err := c.Next(context.Background()); err != nil {
		c.t.Fatalf("%v", err)
	}
	var all []string
	for _, x := range c.got {
		at, _ := change.ParsePosition(x.ID)
		s := fmt.Sprintf("%s %d", x.Kind, at.Index)
		switch {
		case x.Problem != nil:
			s += " " + string(x.Problem.Code)
		case x.Kind == api.KindResolved:
			s += fmt.Sprintf(" (%d)", *x.Events)
		default:
			s += " " + x.Item
		}
		if x.Sub != "" {
			s = x.Sub + ": " + s
		}
		all = append(all, s)
	}
	return strings.Join(all, ", ")
}

// Each row of the table of states, as a transcript.
func TestGateway_States(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer r.store.Close()
		for range 9 {
			r.put("a") // entries 2 to 10
		}
		r.compact(4)
		c := r.gateway(t, changefeed.Query{Feed: api.DefaultFeed})
		defer c.Close()
		for _, step := range []struct {
			do   func()
			want string
		}{
			{func() { c.subscribe(api.Subscription{Sub: "now", Item: "a"}) }, "now: resolved 10 (0), resolved 10 (0)"},
			{func() { r.put("a"); r.put("b") }, "now: item 11 a, resolved 12 (1)"},
			// A sweep reads three entries at a time. What is new goes to those that are not behind.
			{func() { c.subscribe(api.Subscription{Sub: "old", Item: "a", After: position(7)}) }, "old: item 8 a, old: item 9 a, old: item 10 a, resolved 12 (3)"},
			{func() { r.put("a") }, "now: item 13 a, old: item 11 a, old: item 13 a, old: resolved 13 (5), resolved 13 (3)"},
			{func() { r.put("a") }, "old: item 14 a, now: item 14 a, resolved 14 (2)"},
			// One subscription ends, the other one remains.
			{func() { c.subscribe(api.Subscription{Sub: "now", End: true}); r.put("a") }, "old: item 15 a, resolved 15 (1)"},
			// Nothing is left out silently.
			{func() { c.subscribe(api.Subscription{Sub: "lost", Item: "a", After: position(2)}) }, "lost: end 2 compacted"},
			{func() { c.subscribe(api.Subscription{Sub: "other", After: "00000000-3"}) }, "other: end 3 history_changed"},
			// This member is behind the client, and reaches it.
			{func() { c.subscribe(api.Subscription{Sub: "ahead", Prefix: "c", After: position(16)}) }, ""},
			{func() { r.put("c"); r.put("c") }, "ahead: item 17 c, ahead: resolved 17 (1), resolved 17 (1)"},
			{func() { c.subscribe(api.Subscription{Sub: "never", After: position(99)}) }, ""},
			{func() { time.Sleep(5 * time.Second) }, "never: end 99 index_timeout, resolved 17 (0)"},
		} {
			step.do()
			if got := c.next(); got != step.want {
				t.Errorf("got  %s\nwant %s", got, step.want)
			}
		}
		r.broken = errors.New("the disk is broken")
		r.put("a")
		if err := c.Next(t.Context()); !errors.Is(err, r.broken) {
			t.Errorf("with a broken log: %v", err)
		}
	})
}

// Each subscription gets exactly what a stream with the same selection gets, wherever it begins and whenever it comes.
func TestGateway_SendsWhatEachSelects(t *testing.T) {
	t.Parallel()
	here, cancel := context.WithCancel(t.Context())
	cancel() // it does not wait for more
	rapid.Check(t, func(rt *rapid.T) {
		r := newReplica(t)
		defer r.store.Close()
		write := func() {
			for range rapid.IntRange(0, 6).Draw(rt, "entries") {
				r.write(rapid.SliceOfN(rapid.Custom(drawWrite), 1, 3).Draw(rt, "writes")...)
			}
		}
		write()
		c := r.gateway(t, changefeed.Query{Feed: api.DefaultFeed})
		defer c.Close()
		id := rapid.SampledFrom([]string{"", "a", "b"})
		subs := map[string]api.Subscription{}
		got := map[string][]string{}
		covered := map[string]bool{}
		receive := func() {
			c.got = nil
			if err := c.Next(here); err != nil && !errors.Is(err, context.Canceled) {
				rt.Fatalf("%v", err)
			}
			for _, x := range c.got {
				switch {
				case x.Sub == "":
				case x.Kind == api.KindResolved:
					if covered[x.Sub] = true; int(*x.Events) != len(got[x.Sub]) {
						rt.Fatalf("%s is resolved with %d changes, got %d", x.Sub, *x.Events, len(got[x.Sub]))
					}
				default:
					got[x.Sub] = append(got[x.Sub], x.ID)
				}
			}
		}
		for n := range rapid.IntRange(1, 8).Draw(rt, "subscriptions") {
			last := r.store.Position().Applied.Index
			q := api.Subscription{
				Sub: fmt.Sprint(n), Item: id.Draw(rt, "item"), Prefix: id.Draw(rt, "prefix"),
				After: position(rapid.Uint64Range(1, last).Draw(rt, "after")),
			}
			c.subscribe(q)
			subs[q.Sub] = q
			write()
			receive()
		}
		for range 100 {
			receive()
		}
		for name, q := range subs {
			want := ids(r.page(rt, changefeed.Query{After: q.After, Limit: 10_000, Filter: change.Filter{Item: q.Item, Prefix: q.Prefix}}))
			if !covered[name] || !slices.Equal(got[name], want) {
				rt.Fatalf("%+v got %v, want %v", q, got[name], want)
			}
		}
	})
}

// A subscription needs little memory.
func TestGateway_Memory(t *testing.T) {
	testenv.Slow(t)
	r := newReplica(t)
	defer r.store.Close()
	g, err := r.source().Gateway(t.Context(), changefeed.Query{Feed: api.DefaultFeed}, func([]byte) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	heap := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	for i := range api.MaxSubscriptions {
		if err := g.Subscribe(api.Subscription{Sub: fmt.Sprintf("client-%06d", i), Collection: "films", Item: fmt.Sprintf("film-%06d", i)}); err != nil {
			t.Fatal(err)
		}
	}
	each := (heap() - before) / api.MaxSubscriptions
	if t.Logf("%d bytes for each subscription", each); each > 512 {
		t.Errorf("%d bytes for each subscription, limit 512", each)
	}
}

// However many readers follow, each entry is read once.
func TestReader_ManyReadTheLogOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer r.store.Close()
		var readers []*changefeed.Reader
		for range 50 {
			reader, err := r.source().Open(t.Context(), changefeed.Query{Follow: true, After: position(1)})
			if err != nil {
				t.Fatal(err)
			}
			defer reader.Close()
			readers = append(readers, reader)
		}
		for range 10 {
			r.write(command.Write{Records: []command.Record{command.Item{ID: "a", Attrs: []byte("{}")}}})
		}
		for _, reader := range readers {
			for got := 0; got < 10; {
				lines, err := reader.Next(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got += len(lines) - 1
			}
		}
		if r.reads > 10 {
			t.Errorf("50 readers of 10 entries read the log %d times", r.reads)
		}
	})
}
