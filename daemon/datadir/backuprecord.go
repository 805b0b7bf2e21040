package datadir

import (
	"encoding/json"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
)

const (
	// backupRecordName is the file that holds the member's api.BackupRecord. Earlier releases ignore it.
	backupRecordName     = "backup-record"
	maxBackupRecordBytes = durable.EnvelopeBytes + 1<<20
)

// backupRecordFormat returns the file format that wraps the JSON-encoded record.
func backupRecordFormat() durable.Format { return durable.Format{Magic: "tidalBKR", Version: 1} }

// BackupRecord returns the last saved record, or the zero record if there is none. Losing the file is
// harmless, because the other members have the record too.
func (d *Dir) BackupRecord() (api.BackupRecord, error) { return BackupRecordOf(d.path.fs, d.path.root) }

// BackupRecordOf is Dir.BackupRecord for the data directory at path, which need not be open.
func BackupRecordOf(fs vfs.FS, path string) (api.BackupRecord, error) {
	content, found, err := maybeRead(paths{fs: fs, root: path}, backupRecordName, maxBackupRecordBytes)
	if err != nil || !found {
		return api.BackupRecord{}, err
	}
	text, err := backupRecordFormat().Decode(backupRecordName, content)
	if err != nil {
		return api.BackupRecord{}, err
	}

	var r api.BackupRecord
	if err := json.Unmarshal(text, &r); err != nil {
		return api.BackupRecord{}, fmt.Errorf("%s: %w", backupRecordName, err)
	}
	return r, nil
}

// SaveBackupRecord replaces the stored backup record with r. It is safe to retry.
func (d *Dir) SaveBackupRecord(r api.BackupRecord) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return d.replace(backupRecordName, backupRecordFormat().Encode(text))
}
