package load

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tidaldb/tidal/ctl/client"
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
	job = job.withDefaults()
	store := func(ctx context.Context) error {
		old, err := c.StoredSource(ctx, job.Collection, job.Source)
		if err != nil || old.Mark == text {
			return err
		}
		query := url.Values{"collection": {job.Collection}, "from": {strconv.FormatUint(old.Lines, 10)}}
		for name, mark := range map[string]string{"from_mark": old.Mark, "mark": text} {
			if mark != "" {
				query.Set(name, mark)
			}
		}
		_, err = c.SendPart(ctx, job.Source, query, []byte("\n"))
		return err
	}
	retry := retrier{patience: job.Patience}
	err := retry.do(ctx, store)
	for moved(err) { // Another load has written the note in between.
		err = retry.pause(ctx, err)
		if err == nil {
			err = retry.do(ctx, store)
		}
	}
	if unsupported(err) {
		return nil
	}
	return err
}
