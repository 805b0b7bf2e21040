package bundle

import (
	"testing"
	"time"
)

func TestMayCreate_OnlyAtTheFirstStartOfANewBundle(t *testing.T) {
	now := time.Unix(1e9, 0)
	fresh := Manifest{CreateUntil: now.Add(time.Hour)}
	joining := fresh
	joining.Joins = true

	if !fresh.MayCreate(false, now) {
		t.Error("the first start may not create the cluster")
	}
	for name, may := range map[string]bool{
		"a host that has lost its disk": fresh.MayCreate(true, now),
		"a new host with an old bundle": fresh.MayCreate(false, now.Add(time.Hour)),
		"a member that was added":       joining.MayCreate(false, now),
	} {
		if may {
			t.Errorf("%s may create a cluster", name)
		}
	}
}
