package data_test

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

func newData(t *testing.T, m *opstest.Member) *data.Data {
	t.Helper()
	return m.Parts(t, opstest.Options{}).Data
}

func write(records ...command.Record) proxy.Write {
	return proxy.Write{Data: command.EncodeWrite(command.Write{Records: records})}
}

func TestData_WriteThenRead(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b", "c"), "a")
	m.Replicated(2)
	d := newData(t, m)
	ctx := t.Context()

	w, err := d.Write(ctx, write(command.Item{ID: "i", Attrs: []byte(`{"n":1}`)}))
	want := proxy.Written{ID: ident.EntryID{Term: 2, Index: 2}, Ack: "quorum", Created: true, Replicated: 1, Pending: []string{"c"}}
	if err != nil || !reflect.DeepEqual(w, want) {
		t.Fatalf("Write(item) = %+v, %v, want %+v", w, err, want)
	}
	w, err = d.Write(ctx, write(
		command.Signal{Item: "i", Type: "view", Milli: 2500},
		command.Signal{Item: "i", Type: "nope", Milli: 1000},
	))
	if err != nil || len(w.Refused) != 1 || w.Refused[0].Record != 1 || w.Refused[0].Code != string(api.CodeUnknownSignal) {
		t.Fatalf("Write(signals) = %+v, %v, want record 1 refused as unknown_signal", w, err)
	}
	item, ref, err := d.Item(ctx, "default", "i", data.Read{MinIndex: 3})
	if err != nil || string(item.Attrs) != `{"n":1}` || item.Signals["view"] != (api.SignalTotals{Count: 1, Weight: 2.5, Score: item.Score}) {
		t.Errorf("Item(i) = %+v, %v", item, err)
	}
	if ref.Term != 2 || ref.AppliedIndex != 3 || *ref.LagEvents != 0 || *ref.AgeMS != 0 || item.AppliedIndex != 3 {
		t.Errorf("Item(i) reflects %+v, want term 2, index 3, no lag", ref)
	}
	feed, _, err := d.Feed(ctx, data.FeedRequest{Collection: "default", Limit: 5, Read: data.Read{Linearizable: true}})
	if err != nil || len(feed.Results) != 1 || feed.Results[0].ID != "i" || feed.Degraded || feed.UnavailableShards == nil {
		t.Errorf("Feed = %+v, %v, want item i", feed, err)
	}
	for _, tc := range []struct{ collection, id, want string }{
		{"default", "x", `there is no item "x"`},
		{"nope", "i", `there is no collection "nope"`},
	} {
		_, _, err := d.Item(ctx, tc.collection, tc.id, data.Read{})
		if _, ok := errors.AsType[api.ClientError](err); !ok || err.Error() != tc.want {
			t.Errorf("Item(%s, %s) = %v, want %s", tc.collection, tc.id, err, tc.want)
		}
	}
}

func TestData_WriteRefusesTheFuture(t *testing.T) {
	t.Parallel()
	d := newData(t, opstest.New(t, opstest.Genesis("a"), "a"))
	at := func(d time.Duration) command.Signal {
		return command.Signal{Item: "i", Type: "view", Milli: 1000, At: opstest.Start.Add(d).UnixMilli()}
	}
	if _, err := d.Write(t.Context(), write(at(-1000*time.Hour), at(500*time.Millisecond))); err != nil {
		t.Errorf("Write(now + 500ms) = %v, want no error", err)
	}
	_, err := d.Write(t.Context(), write(at(0), at(501*time.Millisecond)))
	e, ok := errors.AsType[*data.FutureError](err)
	if !ok || *e != (data.FutureError{Record: 1, Ahead: 501 * time.Millisecond, Limit: 500 * time.Millisecond}) {
		t.Errorf("Write(now + 501ms) = %v, want a FutureError of record 1", err)
	}
}

// The member's clock or the time of the log may be behind: a signal of the present is refused by neither alone.
func TestData_OneClockAloneRefusesNothing(t *testing.T) {
	t.Parallel()
	right, behind := func() time.Time { return opstest.Start }, func() time.Time { return opstest.Start.Add(-time.Hour) }
	m := opstest.New(t, opstest.Genesis("a"), "a")
	for _, clocks := range [][2]func() time.Time{{right, behind}, {behind, right}} {
		d := m.Parts(t, opstest.Options{Now: clocks[0], LogTime: clocks[1]}).Data
		if err := d.CheckTime(opstest.Start.UnixMilli()); err != nil {
			t.Errorf("a signal of the present is refused: %v", err)
		}
		if d.CheckTime(opstest.Start.Add(time.Second).UnixMilli()) == nil {
			t.Error("a signal from the future is accepted")
		}
	}
}

// A write and a read end by their own deadline, and say what is known.
func TestData_DeadlinesAreTheirOwn(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a", "b", "c"), "a")
	d := m.Parts(t, opstest.Options{QuorumTimeout: 10 * time.Millisecond}).Data
	m.BeforeWrite(func(ctx context.Context) error {
		<-ctx.Done()
		return &command.UnknownOutcomeError{Cause: context.Cause(ctx)}
	})
	_, err := d.Write(t.Context(), write(command.Item{ID: "i", Attrs: []byte(`{}`)}))
	if _, ok := errors.AsType[*command.UnknownOutcomeError](err); !ok || !errors.Is(err, data.ErrQuorumTimeout) {
		t.Errorf("Write = %v, want an unknown outcome by ErrQuorumTimeout", err)
	}
	_, _, err = d.Item(t.Context(), "default", "i", data.Read{MinIndex: 7})
	if e, ok := errors.AsType[*data.IndexTimeoutError](err); !ok || e.Want != 7 || e.Applied != 1 {
		t.Errorf("Item(min_index 7) = %v, want an IndexTimeoutError of 7, at 1", err)
	}
	m.Lead(3, 0)
	_, _, err = d.Item(t.Context(), "default", "i", data.Read{Linearizable: true})
	if e, ok := errors.AsType[api.ClientError](err); !ok || e.Problem().Code != api.CodeReadTimeout {
		t.Errorf("Item(linearizable) without a leader = %v, want the code read_timeout", err)
	}
	if _, _, err = d.Feed(t.Context(), data.FeedRequest{Collection: "default", Limit: 1}); err != nil {
		t.Errorf("Feed(local) without a leader = %v, want no error", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err = d.Item(ctx, "default", "i", data.Read{MinIndex: 7}); !errors.Is(err, context.Canceled) {
		t.Errorf("Item of a caller that is gone = %v, want context.Canceled", err)
	}
}
