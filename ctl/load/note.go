package load

import (
	"context"
	"net/url"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Note returns the text that SetNote has stored under job.Source in job.Collection. It is empty if there is none, or if the cluster
// cannot store positions. Errors: those of package client.
func Note(ctx context.Context, c *client.Client, job Job) (string, error) {
	stored, err := readSources(ctx, c, job, []string{job.Source})
	if unsupported(err) {
		return "", nil
	}
	return stored[0].Mark, err
}

// SetNote stores a text of at most api.MaxMarkBytes as the mark of a source of empty lines, so it is deleted with job.Collection.
// It writes nothing if Note returns that text already, or if the cluster cannot store positions. Errors: those of package client.
func SetNote(ctx context.Context, c *client.Client, job Job, text string) error {
	return UpdateNote(ctx, c, job, func(string) string { return text })
}

// UpdateNote is SetNote with a text that depends on the stored one. It calls update again if another load has changed the note.
func UpdateNote(ctx context.Context, c *client.Client, job Job, update func(stored string) string) error {
	job = job.withDefaults()
	err := updateMark(ctx, c, job.retrier(), job.Collection, job.Source, func(old api.Source) string { return update(old.Mark) })
	if unsupported(err) {
		return nil
	}
	return err
}

// updateMark replaces the mark of a source of empty lines with the result of update, unless that is the same. If another load writes
// the mark in between, it starts over.
func updateMark(ctx context.Context, c *client.Client, retry *client.Retrier, collection, source string, update func(api.Source) string) error {
	return retry.Do(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		old, err := c.StoredSource(ctx, collection, source)
		if err != nil {
			return err
		}
		if mark := update(old); mark != old.Mark {
			_, err = c.SendPart(ctx, source, partQuery(url.Values{}, collection, old.SourcePosition, mark), []byte("\n"))
		}
		return err
	})
}
