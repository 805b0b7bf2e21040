package member

import (
	"testing"
	"time"
)

func TestShortage_PassDue(t *testing.T) {
	t.Parallel()
	last := pass{took: 2 * time.Second}
	for name, c := range map[string]struct {
		shortage shortage
		ago      time.Duration
		want     bool
	}{
		"all members have room":              {shortage{deletions: 1}, time.Hour, false},
		"the disk is full":                   {shortage{full: true, short: true}, 0, true},
		"the disk is short, during a pause":  {shortage{short: true}, 19 * time.Second, false},
		"the disk is short, after the pause": {shortage{short: true}, 20 * time.Second, true},
		"another waits, items were deleted":  {shortage{others: true, deletions: 1}, 20 * time.Second, true},
		"another waits, ordinary writes":     {shortage{others: true}, 199 * time.Second, false},
		"another has waited for long":        {shortage{others: true}, 200 * time.Second, true},
	} {
		if got := c.shortage.passDue(last, c.ago); got != c.want {
			t.Errorf("%s: due is %t, want %t", name, got, c.want)
		}
	}

	if (shortage{others: true}).passDue(pass{took: time.Millisecond}, 59*time.Second) {
		t.Error("a small state is compacted more than once a minute for a member that waits")
	}
}

func TestShortage_ALargeDeletionDoesNotWaitForAPause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		shortage shortage
		last     pass
		want     bool
	}{
		"the last pass has met a third of it":   {shortage{others: true, deletions: 2200}, pass{deletions: 2000, before: 89, after: 57}, true},
		"the last pass has met its first batch": {shortage{others: true, deletions: 900_000}, pass{deletions: 2000, before: 89, after: 89}, true},
		"the last pass has met all of it":       {shortage{others: true}, pass{deletions: 2000, before: 89, after: 57}, false},
		"items expire at a steady rate":         {shortage{others: true, deletions: 5000}, pass{deletions: 4000, before: 89, after: 88}, false},
		"a few items were deleted":              {shortage{others: true, deletions: 30}, pass{before: 89, after: 89}, false},
		"no member waits":                       {shortage{short: true, deletions: 900_000}, pass{before: 89, after: 57}, false},
	} {
		c.last.took = time.Minute
		if got := c.shortage.passDue(c.last, time.Second); got != c.want {
			t.Errorf("%s: due is %t, want %t", name, got, c.want)
		}
	}
}
