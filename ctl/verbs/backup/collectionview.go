package backup

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// deletedUsersNote explains what happens to users who were deleted after the restore target.
const deletedUsersNote = "users stay deleted if this cluster or the store knows of their deletion"

// restoredCollection is the output of "backup restore --collection".
type restoredCollection struct {
	Collection string   `json:"collection"` // the name in the backup
	As         string   `json:"as"`         // the name in the cluster
	Target     string   `json:"target"`     // the pinned TARGET in STORE@TARGET; never "latest"
	Backup     string   `json:"backup"`     // the id of the full backup
	Sharded    bool     `json:"sharded"`
	Items      uint64   `json:"items"`
	Rows       uint64   `json:"rows"`    // items, totals, embeddings, hidden items and interactions
	Refused    uint64   `json:"refused"` // rejected rows, including those from earlier runs
	Resumed    bool     `json:"resumed"` // this run resumed an earlier one
	Warnings   []string `json:"warnings"`

	inDoubt bool // signals sent during the restore may not be counted exactly once
}

// report describes a finished restore, with a warning for each way in which the collection may differ from
// the backup.
func (r *collectionRestore) report(job *transfer.Restore, result transfer.Result) restoredCollection {
	out := restoredCollection{Collection: r.collection, As: r.name(), Target: r.from.Target, Backup: r.data.Plan.Backup.ID, Sharded: job.Schema.Sharded,
		Items: job.Items, Rows: job.Rows, Refused: result.Refused, Resumed: job.Resumes, Warnings: []string{deletedUsersNote}}
	if expired := time.Now().Add(-entity.KeyPeriod); r.data.Plan.Backup.TakenAt.Before(expired) {
		out.Warnings = append(out.Warnings, fmt.Sprintf("idempotency keys from before %s may have expired; "+
			"to catch up, send only the events that came after the target", expired.UTC().Format(time.RFC3339)))
	}
	out.inDoubt = !job.Meanwhile().Kept
	if warning := meanwhileWarning(job.Meanwhile()); warning != "" {
		out.Warnings = append(out.Warnings, warning)
	}
	switch {
	case job.Schema.NewItemScore == 0:
	case job.Schema.Sharded:
		out.Warnings = append(out.Warnings, "the collection is sharded and has a new_item_score, so every restored item is scored as new again")
	default:
		out.Warnings = append(out.Warnings, "the restored items have lost what was left of their new_item_score")
	}
	return out
}

// meanwhileWarning explains what happened to signals that clients sent during the restore. It returns "" if
// there were none.
func meanwhileWarning(m transfer.Meanwhile) string {
	switch {
	case !m.Kept:
		return m.Doubt() + "; for exact counts, stop the clients, delete the collection, restore it again, and then catch up"
	case m.Signals == 0:
		return ""
	}
	return fmt.Sprintf("clients sent %s to the collection during the restore; each counts once", words.Plural(int(m.Signals), "signal"))
}

func (c restoredCollection) document() output.Document {
	d := output.Document{Kind: "collection-restore", Value: c, Names: []string{c.As}, View: func(bool) output.View {
		headline := fmt.Sprintf("%s was restored as it was at %s: %s in %s", words.Quote(c.As), c.Target, words.Plural(int(c.Items), "item"), words.Plural(int(c.Rows), "row"))
		if c.inDoubt {
			headline += ", but its counts may be wrong"
		}
		if c.Refused > 0 {
			headline = fmt.Sprintf("%s was partly restored: the cluster refused %s of %s", words.Quote(c.As), words.Count(c.Refused), words.Plural(int(c.Rows), "row"))
		}
		return output.View{Headline: headline, Notes: c.Warnings}
	}}
	if c.Refused > 0 || c.inDoubt {
		d.Exit = exitcode.Partial
	}
	return d
}
