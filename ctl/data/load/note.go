package load

import (
	"context"
	"net/url"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Note returns the text that SetNote stored under job.Source in job.Collection. It returns an empty string if
// there is none.
func Note(ctx context.Context, c *client.Client, job Job) (string, error) {
	stored, err := readSources(ctx, c, job, []string{job.Source})
	return stored[0].Mark, err
}

// SetNote stores text, at most api.MaxMarkBytes long, under job.Source. A note is the mark of a source that
// has only empty lines, so it is deleted along with job.Collection. SetNote does nothing if the text is
// unchanged.
func SetNote(ctx context.Context, c *client.Client, job Job, text string) error {
	return UpdateNote(ctx, c, job, func(string) string { return text })
}

// UpdateNote is like SetNote, but computes the text from the stored one. It calls update again if another
// load changes the note concurrently.
func UpdateNote(ctx context.Context, c *client.Client, job Job, update func(stored string) string) error {
	job = job.withDefaults()
	return updateMark(ctx, c, job.retrier(), job.Collection, job.Source, func(old api.Source) string { return update(old.Mark) })
}

// updateMark replaces a source's mark with the result of update, if that differs, by appending an empty line.
// This is a compare-and-swap, which is retried if another load writes the mark in between.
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
