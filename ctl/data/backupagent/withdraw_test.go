package backupagent

import (
	"context"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// fixedPolicies is a cluster that records the stores whose policies an agent disables.
type fixedPolicies struct {
	stores   []api.BackupStore
	disabled []string
}

func (c *fixedPolicies) OfferBackups(context.Context, api.BackupOffer) (api.BackupLeases, error) {
	return api.BackupLeases{ClusterID: "cluster", Stores: c.stores}, nil
}

func (c *fixedPolicies) SetBackupPolicy(_ context.Context, change api.BackupPolicyChange) (api.BackupPolicy, error) {
	if !change.Enabled && change.SetBy == api.SetByAgent {
		c.disabled = append(c.disabled, change.Store)
	}
	return change.BackupPolicy, nil
}

func TestAgent_WithdrawsOnlyItsOwnDeclarationAndOnlyOnce(t *testing.T) {
	t.Parallel()
	for withdraws, want := range map[bool][]string{true: {"s3://b/own"}, false: nil} {
		cluster := &fixedPolicies{stores: []api.BackupStore{
			{Policy: api.BackupPolicy{Store: "s3://b/operator", Enabled: true, SetBy: api.SetByOperator}},
			{Policy: api.BackupPolicy{Store: "s3://b/other", Enabled: true, SetBy: api.SetByAgent, Declarer: "other"}},
			{Policy: api.BackupPolicy{Store: "s3://b/own", Enabled: true, SetBy: api.SetByAgent, Declarer: "own"}},
		}}
		a := &agent{changed: make(chan struct{}, 1), Options: Options{
			Name: "own", Withdraws: withdraws, Log: func(string) {},
			Cluster: func(context.Context) (Cluster, error) { return cluster, nil },
			Check:   func(context.Context, api.BackupStore) (bool, error) { return false, nil },
		}}

		ctx, cancel := context.WithCancel(t.Context())
		for range 2 {
			if err := a.round(ctx); err != nil {
				t.Error(err)
			}
		}
		cancel()
		a.running.Wait()

		if !slices.Equal(cluster.disabled, want) {
			t.Errorf("with Withdraws=%t, the agent disables %v, want %v", withdraws, cluster.disabled, want)
		}
	}
}
