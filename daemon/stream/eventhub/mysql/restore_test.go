package mysql

import (
	"testing"
	"time"
)

// The cluster a has the event 1 and b the event 2. Then the id 1 names another event.
func TestReader_NoticesAnIDThatIsUsedAgain(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		events map[uint64]stored
		within time.Duration
	}{
		{"the newest id too", map[uint64]stored{1: {"a", 9}, 2: {"b", 8}}, 2 * time.Second},
		{"the newest id by another cluster", map[uint64]stored{1: {"a", 9}, 2: {"c", 8}, 3: {"b", 7}}, 2 * time.Second},
		{"the newest id is gone", map[uint64]stored{1: {"a", 9}, 3: {"b", 7}}, 31 * time.Second},
		{"the newest event is the same", map[uint64]stored{1: {"a", 9}, 2: {"b", 2}}, (verifyEvery*30 + 1) * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := newWorld(0)
			w.idle = true
			run := func(d time.Duration) {
				for end := w.now.Add(d); w.now.Before(end); {
					wait, err := w.reader.step(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					w.now = w.now.Add(wait)
				}
			}
			w.data.clusters = map[string]bool{"a": true, "b": true, "c": true}
			w.data.events = map[uint64]stored{1: {"a", 1}, 2: {"b", 2}}
			run(5 * time.Second)
			w.data.events = tc.events
			run(tc.within)
			if row := w.hub.Clusters["a"]; row.Text != "9" || w.hub.Head.Breaks == 0 {
				t.Errorf("the hub has %+v after %d changes of the epoch; want the text 9 in another epoch", row, w.hub.Head.Breaks)
			}
		})
	}
}
