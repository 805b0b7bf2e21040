package eventhub

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// What a member keeps does not grow with the number of events, nor with names that the hub has refused.
func TestHub_MemoryIsBounded(t *testing.T) {
	t.Parallel()
	w := window{labels: map[string]map[string]string{}}
	for i := range 10_000 {
		w.put(w.encode(entity.EventRow{Revision: uint64(i + 1), Event: entity.Event{Cluster: "a", Labels: fmt.Sprintf(`{"version":"%d"}`, i)}}))
	}
	if len(w.labels) > 2000 || len(w.recent) > 2000 {
		t.Errorf("one cluster has %d sets of labels and %d rows", len(w.labels), len(w.recent))
	}
	var seen watch
	for i := range 10_000 {
		seen.received(fmt.Sprint(i), time.Now())
	}
	seen.prune(&w)
	if len(seen.last) > 0 {
		t.Errorf("%d clusters that the hub does not have are watched", len(seen.last))
	}
}
