package changefeed_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

func TestAdvanceIdle_SkipsNoChange(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer func() { _ = r.store.Close() }()
	s := r.source()
	write, err := s.Put("idle", api.FeedSettings{Kinds: []string{api.KindDelete}}, "") // entry 2
	r.apply(t, write, err)
	write, err = s.Put("behind", api.FeedSettings{}, "")
	r.apply(t, write, err)
	r.put("a") // entry 4
	if write, err := s.AdvanceIdle(time.Time{}); write != nil || err != nil {
		t.Errorf("a recent checkpoint is moved: %t, %v", write != nil, err)
	}
	write, err = s.AdvanceIdle(time.Now().Add(time.Hour))
	r.apply(t, write, err)
	if got := r.feed(t, "idle").Checkpoint.After; got != position(4) {
		t.Errorf("the idle feed is at %s, want %s", got, position(4))
	}
	if got := r.items(t, "behind"); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the other feed has the items %q, want a", got)
	}
}

func TestReader_DoesNotServeDroppedEntriesFromMemory(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer func() { _ = r.store.Close() }()
	r.put("a")
	r.put("b")
	var readers [2]*changefeed.Reader
	for i := range readers {
		reader, err := r.source().Open(t.Context(), changefeed.Query{Follow: true, After: position(1)})
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		readers[i] = reader
	}
	if lines, _, err := readers[0].Read(0); err != nil || len(lines) != 2 {
		t.Fatalf("%d lines, %v; want 2", len(lines), err)
	}
	r.compact(3)
	if lines, _, err := readers[1].Read(0); err == nil {
		t.Errorf("a reader gets %d lines from before the log, want an error", len(lines))
	}
}
