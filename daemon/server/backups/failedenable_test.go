package backups

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPolicy_CanBeDeclaredAfterAFailedEnable(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.set(enabled(bucket))
	c.set(api.BackupPolicy{Store: bucket, SetBy: api.SetByOperator}) // The command puts back the empty policy.

	if got := c.set(declared(bucket, 3)); !got.Enabled || got.SetBy != api.SetByAgent {
		t.Errorf("the agent's flags were ignored: %+v", got)
	}
}
