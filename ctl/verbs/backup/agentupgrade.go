package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/daemon/api"
)

// This file serves only the rolling upgrade from 0.8.0, whose members have no routes for leases and tombstones. They
// count every such request as a client error, so an agent that kept asking would make the cluster look unhealthy.

const (
	// askOldMembersEvery is how often an agent repeats a refused offer although no member seems to have been upgraded.
	askOldMembersEvery = 5 * time.Minute
	// askForErasuresEvery is how often a follower repeats a refused request for tombstones. Until one succeeds, a restore
	// finds the deletions in the archived log.
	askForErasuresEvery = time.Minute
)

// refusedOffer is the last offer that the members had no route for. It is zero if there is none.
type refusedOffer struct {
	err      error
	at       time.Time
	releases string // the result of releasesIn at that time
}

// leaseClient is the part of a client that upgradingCluster needs.
type leaseClient interface {
	backupagent.Cluster
	Status(context.Context) (api.Status, client.Source, error)
}

// upgradingCluster is a backupagent.Cluster that holds back offers until the members may have been upgraded.
type upgradingCluster struct {
	leaseClient
	refused *refusedOffer
}

func (c upgradingCluster) OfferBackups(ctx context.Context, offer api.BackupOffer) (api.BackupLeases, error) {
	// The status is read before the offer, so that an upgrade between the two requests is not missed.
	var releases string
	if c.refused.err != nil {
		status, _, err := c.Status(ctx)
		if err != nil {
			return api.BackupLeases{}, err
		}

		releases = releasesIn(status)
		if releases == c.refused.releases && time.Since(c.refused.at) < askOldMembersEvery {
			return api.BackupLeases{}, c.refused.err
		}
	}

	leases, err := c.leaseClient.OfferBackups(ctx, offer)
	*c.refused = refusedOffer{}
	if client.HasCode(err, api.CodeNoRoute) {
		*c.refused = refusedOffer{err: err, at: time.Now(), releases: releases}
	}
	return leases, err
}

// releasesIn returns a string that changes when a member is upgraded or another one becomes the leader.
func releasesIn(s api.Status) string {
	versions := map[string]string{}
	for _, r := range s.Regions {
		if r.Version != nil {
			versions[r.Name] = *r.Version
		}
	}
	return fmt.Sprint(s.Term, versions)
}
