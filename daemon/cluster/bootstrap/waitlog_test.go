package bootstrap

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/membership"
)

// A joiner that is refused by two members, ten times a second for two minutes, logs each refusal once a minute, and a
// new reason at once.
func TestWaitLog(t *testing.T) {
	var l waitLog
	now := time.Unix(0, 0)
	lines := 0
	for i := range 1200 {
		refusal := fmt.Sprintf("the name is taken; last contact %ds ago", i/10)
		a, b := membership.Waiting{Name: "a", Reason: refusal}, membership.Waiting{Name: "b", Reason: refusal}
		if i%2 == 1 {
			a, b = b, a
		}
		lines += len(l.due([]membership.Waiting{a, b}, now))
		now = now.Add(100 * time.Millisecond)
	}
	if lines != 4 {
		t.Errorf("%d lines in two minutes, want 4", lines)
	}
	if due := l.due([]membership.Waiting{{Name: "a", Reason: "connection refused"}}, now); len(due) != 1 {
		t.Errorf("a new reason is not logged: %v", due)
	}
}
