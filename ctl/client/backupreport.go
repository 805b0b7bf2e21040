package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

type reportsBackupsKey struct{}

// WithBackupReports returns a context that stops members from marking snapshots and log entries as backed up
// when they are read. The caller must call ReportBackup instead, once the data is in the backup store.
func WithBackupReports(ctx context.Context) context.Context {
	return context.WithValue(ctx, reportsBackupsKey{}, true)
}

func reportsBackups(ctx context.Context) bool { return ctx.Value(reportsBackupsKey{}) != nil }

// ReportBackup sends report to every reachable member, so that it survives the loss of any of them. It
// succeeds if at least one accepts the report, because the others fetch it from that member.
func (c *Client) ReportBackup(ctx context.Context, report api.BackupReport) error {
	places, err := c.reachableMembers(ctx)
	if err != nil {
		return err
	}

	body, err := json.Marshal(report)
	if err != nil {
		return fmt.Errorf("encode the report: %w", err)
	}

	failures := make([]error, len(places))
	var sending sync.WaitGroup
	for i, p := range places {
		sending.Go(func() { failures[i] = c.reportBackupAt(ctx, p, body) })
	}
	sending.Wait()

	if slices.Contains(failures, nil) {
		return nil
	}
	return failures[0]
}

// reachableMembers returns the members that responded to a status request, or an error if there are none.
func (c *Client) reachableMembers(ctx context.Context) ([]Place, error) {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	places, err := c.Places(ctx)
	if err != nil {
		return nil, err
	}

	places = slices.DeleteFunc(places, func(p Place) bool {
		return !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == p.Member && r.Reachable })
	})
	if len(places) == 0 {
		return nil, errors.New("no member is reachable")
	}
	return places, nil
}

func (c *Client) reportBackupAt(ctx context.Context, p Place, body []byte) error {
	route, err := c.logRoute(ctx, p)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, EndpointTimeout)
	defer cancel()
	_, err = c.roundTrip(ctx, http.MethodPost, route.JoinPath("cluster", "backups"), body, nil)
	return err
}
