package backup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// oneMember is a cluster that has no route for leases while it runs 0.8.0.
type oneMember struct {
	leaseClient
	version string
	errors  int
}

func (m *oneMember) Status(context.Context) (api.Status, client.Source, error) {
	var source client.Source
	return api.Status{Regions: []api.Region{{Name: "db1", Version: &m.version}}}, source, nil
}

func (m *oneMember) OfferBackups(context.Context, api.BackupOffer) (api.BackupLeases, error) {
	if m.version != "0.8.0" {
		return api.BackupLeases{}, nil
	}

	m.errors++
	return api.BackupLeases{}, &client.ProblemError{Problem: api.NewProblem(api.CodeNoRoute, "")}
}

func TestUpgradingCluster_DoesNotPollOldMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		member := &oneMember{version: "0.8.0"}
		cluster := upgradingCluster{leaseClient: member, refused: &refusedOffer{}}

		for range time.Minute / api.BackupOfferEvery {
			if _, err := cluster.OfferBackups(t.Context(), api.BackupOffer{}); !client.HasCode(err, api.CodeNoRoute) {
				t.Fatalf("before the upgrade, the offer ends with %v", err)
			}
			<-time.After(api.BackupOfferEvery)
		}
		if member.errors > 2 {
			t.Errorf("the agent has caused %d errors in a minute", member.errors)
		}

		member.version = "0.9.0"
		if _, err := cluster.OfferBackups(t.Context(), api.BackupOffer{}); err != nil {
			t.Errorf("after the upgrade, the offer ends with %v", err)
		}
	})
}
