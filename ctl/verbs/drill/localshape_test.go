package drill

import (
	"testing"

	"github.com/tidaldb/tidal/runbooks"
)

func TestShapeOf_IsPlainUnlessADrillAsksForMore(t *testing.T) {
	for _, tc := range []struct {
		command                 string
		security                runbooks.Security
		secure, defaultTimeouts bool
	}{
		{"tidalctl faults kill {leader}", "", false, false},
		{"./chaos.sh starve", "", false, false},
		{"./chaos.sh starve", runbooks.SecurityOn, true, true},
		{"true && tidalctl faults starve {leader} --for 1s", "", true, true},
		{quote([]string{"tidalctl", "faults", "slow-disk", "us-east"}), "", true, true},
		{"tidalctl faults starve {leader} --for 1s", runbooks.SecurityOff, false, true},
	} {
		file := runbooks.File{Name: "mine", Local: runbooks.Local{Security: tc.security}, Steps: []runbooks.Step{{Command: tc.command}}}
		o := drillOptions{files: map[string]runbooks.File{file.Name: file}}
		if got := o.shapeOf(file.Runbook()); got.secure != tc.secure || got.defaultTimeouts != tc.defaultTimeouts {
			t.Errorf("the cluster for %+v is %+v", tc, got)
		}
	}

	if !new(drillOptions).shapeOf(runbooks.SlowLeader()).secure {
		t.Error("the cluster of slow-leader is plain")
	}
}
