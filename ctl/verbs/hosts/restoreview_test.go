package hosts

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

func TestRestorePlan_NamesWritesThatAreOlderThanThePoint(t *testing.T) {
	t.Parallel()
	point := staging.Point{ClusterID: "prod", Index: 100_050}

	for want, running := range map[string]restoration.Status{
		"have reached index 100060":                   {ClusterID: "prod", Index: 100_060},
		"writes since that recovery will be lost too": {ClusterID: "prod", Index: 59},
		"every write to the running cluster staging":  {ClusterID: "staging", Index: 59},
		"discards 2 queued ack=local writes on db1":   {Queued: 2},
	} {
		if got := runningLoss(point, running) + queuedLoss("db1", running); !strings.Contains(got, want) {
			t.Errorf("for %+v, the plan says %q, want %q", running, got, want)
		}
	}
}
