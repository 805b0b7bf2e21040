package backup

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
)

// A partial backup omits shards that were unavailable. It contains an empty marker file for each, such as
// missing.shard-3, because file names survive a copy by any version.
//
// Version 0.1.0 does not recognize partial backups, and would prune complete ones in their favour. The
// description therefore stores its time in partial_at and sets taken_at to the year 1, so that version 0.1.0
// treats it as the oldest backup.
const partMissing = "missing"

// missingFile returns the file that stands for a part that is left out.
func missingFile(part string) api.SnapshotFile {
	sum := blake3.Sum256(nil)
	return api.SnapshotFile{Name: partMissing + "." + part, Sum: hex.EncodeToString(sum[:])}
}

// MissingShards returns the numbers of the shards that a snapshot lacks; none if it is whole.
func MissingShards(s api.Snapshot) (numbers []int) {
	for _, f := range (Backup{Snapshot: s}).Part(partMissing) {
		if n, ok := NumberOf(f.Name, PartShard); ok {
			numbers = append(numbers, int(n))
		}
	}
	return numbers
}

// description is the JSON representation of a backup.
type description struct {
	Backup
	PartialAt time.Time `json:"partial_at,omitzero"`
}

func descriptionOf(b Backup) description {
	d := description{Backup: b}
	if len(b.MissingShards) > 0 {
		d.PartialAt, d.TakenAt = b.TakenAt, time.Time{}
	}
	return d
}

func (d description) backup() Backup {
	d.MissingShards = MissingShards(d.Snapshot)
	if !d.PartialAt.IsZero() {
		d.TakenAt = d.PartialAt
	}
	return d.Backup
}

// All returns the whole and the partial backups, the newest first.
func (c Catalog) All() []Backup {
	all := slices.Concat(c.Backups, c.Partial)
	sortNewestFirst(all)
	return all
}

// setPartialApart moves the partial backups from c.Backups to c.Partial.
func (c *Catalog) setPartialApart() {
	c.Backups = slices.DeleteFunc(c.Backups, func(b Backup) bool {
		if len(b.MissingShards) > 0 {
			c.Partial = append(c.Partial, b)
		}
		return len(b.MissingShards) > 0
	})
}

// expendablePartial returns the partial backups that are superseded by at least keep newer backups of either
// kind.
func (c Catalog) expendablePartial(keep int, counts func(Backup) bool) (old []Backup) {
	for _, b := range c.All() {
		if len(b.MissingShards) > 0 && keep <= 0 {
			old = append(old, b)
		}
		if counts(b) {
			keep--
		}
	}
	return old
}
