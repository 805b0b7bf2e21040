package move

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"

	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
)

// anonymizer removes deleted users from signals that have no timestamp. The cluster would treat such a signal as new
// and recreate its user, but a file's events can be of any age.
type anonymizer struct {
	isDeleted func(id string) bool
	count     uint64 // the signals of deleted users that counting has passed
}

// keepDeletedUsersOut makes job anonymize the signals of deleted users, if the file has no timestamps. It returns nil
// unless the API key can see any tombstones. The collection must exist.
func (r *importRun) keepDeletedUsersOut(ctx context.Context, job *load.Job) (_ *anonymizer, err error) {
	hasUsers := r.survey != nil && r.file.Columns[importer.User] != ""
	if !hasUsers || r.file.Columns[importer.Time] != "" || r.earlier.Lines >= r.survey.Events {
		return nil, nil
	}

	// The cluster covers the deletions that a limited key must not learn of, and those that happen during the import.
	job.Undated, err = r.cluster().AnonymizesUndated(ctx)
	if err != nil {
		return nil, err
	}

	isDeleted, err := r.cluster().DeletedUsers(ctx, r.choices.Collection)
	if err != nil {
		return nil, fmt.Errorf("read the collection's deleted users: %w", err)
	}
	if isDeleted == nil {
		return nil, nil
	}

	a := &anonymizer{isDeleted: isDeleted}
	job.Rewrite = a.rewriting(job.Rewrite)
	return a, nil
}

// deletedUserField returns the text of a signal's user field with its leading comma, or nil unless that user is deleted.
func (a *anonymizer) deletedUserField(line []byte) []byte {
	var signal struct {
		User json.RawMessage `json:"user"`
	}
	var id string
	hasUser := json.Unmarshal(line, &signal) == nil && json.Unmarshal(signal.User, &id) == nil
	if !hasUser || !a.isDeleted(id) {
		return nil
	}
	return append([]byte(`,"user":`), signal.User...)
}

// rewriting returns a load.Job.Rewrite that applies first, unless it is nil, and then removes the deleted users. The file's
// digest covers the original lines, so a later deletion does not make it look like a different file.
func (a *anonymizer) rewriting(first func([]byte) []byte) func([]byte) []byte {
	return func(lines []byte) []byte {
		if first != nil {
			lines = first(lines)
		}

		out := make([]byte, 0, len(lines))
		for line := range bytes.Lines(lines) {
			if field := a.deletedUserField(line); field != nil {
				line = bytes.Replace(line, field, nil, 1)
			}
			out = append(out, line...)
		}
		return out
	}
}

// counting yields lines, and counts the signals of deleted users among all but the first skipped lines.
func (a *anonymizer) counting(lines iter.Seq2[load.Line, error], skipped uint64) iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		var n uint64
		for line, err := range lines {
			n++
			if n > skipped && a.deletedUserField(line.Text) != nil {
				a.count++
			}
			if !yield(line, err) {
				return
			}
		}
	}
}
