// Package forward sends the changes of a feed to another system: to a webhook, or into files.
//
// A target gets every change at least once and in order. The checkpoint of the feed moves when the target has stored
// the changes, so a restart continues there. Files also record what they have themselves.
//
// Callers: tidalctl feeds forward.
package forward

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Follower reads a change feed. *client.Client implements it.
type Follower interface {
	Follow(context.Context, client.FeedQuery, func(client.Batch) error) error
}

// Target is where the changes of a feed go.
type Target interface {
	// last returns the position of the last change that the target has; empty: it does not know.
	last() (string, error)
	// send returns nil once the target has stored the changes.
	send(ctx context.Context, changes []api.Change) error
}

// Forwarder sends the changes of a feed to a target.
type Forwarder struct {
	Feed   string
	Target Target
	// Pause is the time between two attempts at first; it doubles up to a minute.
	Pause time.Duration
	// Report receives failures that do not end the forwarding, with what did not happen.
	Report func(what string, err error)
}

// Run forwards changes until ctx ends.
func (f Forwarder) Run(ctx context.Context, from Follower) error {
	after, err := f.Target.last()
	if err != nil {
		return err
	}
	q := client.FeedQuery{Feed: f.Feed, After: after, Checkpoint: true, Lost: func(err error) {
		f.Report("a connection was lost; continuing on another member", err)
	}}
	return from.Follow(ctx, q, func(b client.Batch) error {
		for changes := range slices.Chunk(b.Changes, batchSize(f.Target)) {
			if err := f.deliver(ctx, changes); err != nil {
				return err
			}
		}
		return nil
	})
}

// deliver sends changes until the target has them, or ctx ends. It reports the first failure of several.
func (f Forwarder) deliver(ctx context.Context, changes []api.Change) error {
	for pause := f.Pause; ; pause = min(2*pause, max(time.Minute, f.Pause)) {
		err := f.Target.send(ctx, changes)
		if err == nil || errors.Is(err, ErrGone) {
			return err
		}
		if pause == f.Pause && ctx.Err() == nil {
			f.Report("the target did not accept changes; they are sent again until it does", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pause + rand.N(pause/4+1)):
		}
	}
}

// To returns the target that a URL names. secretFile has the secret that signs the requests to a webhook.
func To(feed, to, secretFile string) (Target, error) {
	u, err := url.Parse(to)
	switch {
	case err == nil && u.Scheme == "file" && u.Host == "" && filepath.IsAbs(u.Path):
		return &files{dir: u.Path, now: time.Now}, nil
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("the target is neither a URL of http or https, nor one like file:///var/lib/changes") // it may contain a password
	}
	return Webhook(feed, to, WebhookOptions{SecretFiles: []string{secretFile}})
}
