package daemon

import (
	"context"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestBackupRecord_HasReportsAndWhatOtherClientsWereServed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	c, err := client.New(client.Options{Endpoints: []string{"http://" + r.at["us-east"].http}})
	if err != nil {
		t.Fatal(err)
	}

	// fetch reads a snapshot and the log, and returns the record afterwards.
	fetch := func(ctx context.Context) (record api.BackupRecord) {
		r.until("a snapshot and the log", func() error {
			snapshot, err := c.Snapshot(ctx)
			if err != nil {
				return err
			}
			if _, _, err := c.LogReader().Read(ctx, snapshot.Index, 1<<20); err != nil {
				return err
			}
			record, err = recordOfAll(ctx, c)
			return err
		})
		return record
	}

	if got := fetch(client.WithBackupReports(t.Context())); got != (api.BackupRecord{}) {
		t.Errorf("before any report, the record is %+v", got)
	}
	if got := fetch(t.Context()); got.SavedAt.IsZero() || got.LogUntil.IsZero() || !got.FullDue().IsZero() || !got.LogDue().IsZero() {
		t.Errorf("after a client without reports, the record is %+v", got)
	}

	r.until("a report", func() error { return c.ReportBackup(t.Context(), api.BackupReport{Following: new(true)}) })
	r.until("the record", func() error {
		got, err := recordOfAll(t.Context(), c)
		if err == nil && got.LogDue().IsZero() {
			t.Errorf("after a report, the record is %+v", got)
		}
		return err
	})
	if err := c.ReportBackup(t.Context(), api.BackupReport{EveryMS: new(int64(-1))}); err == nil {
		t.Error("a negative period was accepted")
	}
}

// recordOfAll returns the merged record, or an error unless every member has responded.
func recordOfAll(ctx context.Context, c *client.Client) (api.BackupRecord, error) {
	s, _, err := c.Status(ctx)
	for _, row := range s.Regions {
		if !row.Reachable {
			return api.BackupRecord{}, api.NewProblem(api.CodeMemberUnreached, row.Name)
		}
	}
	record, _ := s.BackupRecord()
	return record, err
}
