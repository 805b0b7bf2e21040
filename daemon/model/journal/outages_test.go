package journal

import (
	"strings"
	"testing"
)

func TestClusterOutage_RoundsAnUpperBoundUp(t *testing.T) {
	for want, outage := range map[string]ClusterOutage{
		"for 8s":         {DurationMS: 8219},
		"for at most 9s": {DurationMS: 8219, UpperBound: true},
		"for at most 8s": {DurationMS: 8000, UpperBound: true},
	} {
		if got := outage.Text(); !strings.HasSuffix(got, want) {
			t.Errorf("%+v reads %q, want %q", outage, got, want)
		}
	}
}
