package member

import (
	"testing"
	"time"
)

func TestShortage_PassDue(t *testing.T) {
	t.Parallel()
	const took = 2 * time.Second
	for name, c := range map[string]struct {
		shortage shortage
		ago      time.Duration
		want     bool
	}{
		"all members have room":              {shortage{bulkDeleted: true}, time.Hour, false},
		"the disk is full":                   {shortage{full: true, short: true}, 0, true},
		"the disk is short, during a pause":  {shortage{short: true}, 19 * time.Second, false},
		"the disk is short, after the pause": {shortage{short: true}, 20 * time.Second, true},
		"another waits, items were deleted":  {shortage{others: true, bulkDeleted: true}, 20 * time.Second, true},
		"another waits, ordinary writes":     {shortage{others: true}, 199 * time.Second, false},
		"another has waited for long":        {shortage{others: true}, 200 * time.Second, true},
	} {
		if got := c.shortage.passDue(took, c.ago); got != c.want {
			t.Errorf("%s: due is %t, want %t", name, got, c.want)
		}
	}

	if (shortage{others: true}).passDue(time.Millisecond, 59*time.Second) {
		t.Error("a small state is compacted more than once a minute for a member that waits")
	}
}
