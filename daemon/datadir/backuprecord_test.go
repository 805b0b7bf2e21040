package datadir_test

import (
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestBackupRecord_SurvivesARestart(t *testing.T) {
	t.Parallel()
	report := api.BackupReport{Saved: true, EveryMS: new(int64(1000)), Following: new(true), Directory: "/backups/orders", MountPoint: "/backups"}
	want := api.BackupRecord{}.With(report, time.Date(2027, 1, 1, 2, 0, 0, 0, time.UTC))

	fs := vfs.NewMem()
	d := mustOpen(t, fs)
	if err := errors.Join(d.SaveBackupRecord(want), d.Close()); err != nil {
		t.Fatal(err)
	}

	d = mustOpen(t, fs)
	got, err := d.BackupRecord()
	if err := errors.Join(err, d.Close()); err != nil || got != want {
		t.Errorf("the record is %+v, want %+v: %v", got, want, err)
	}
}
