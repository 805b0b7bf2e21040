// Package forward sends the changes of a feed to another system: to a webhook, into files, or to a program.
//
// A target gets every change at least once and in order. The checkpoint of the feed moves when the target has stored
// the changes, so a restart continues there. Files also record what they have themselves, and get each change once.
//
// Start with Forwarder.Run, and with the Target interface that each destination implements.
package forward

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// ErrNoCheckpoint refuses the feed api.DefaultFeed, the only one that cannot record what a target has.
var ErrNoCheckpoint = errors.New("the feed " + api.DefaultFeed + " has no checkpoint; create a feed of your own with tidalctl feeds create")

// Follower reads a change feed. *client.Client implements it.
type Follower interface {
	Follow(context.Context, client.FeedQuery, func(client.Batch) error) error
}

// Target is where the changes of a feed go.
type Target interface {
	// take returns how many of the first changes belong in one call of send: at least one.
	take(changes []api.Change) int
	// send returns nil once the target has stored the changes. It returns an *overrunError if fewer changes might succeed.
	send(ctx context.Context, changes []api.Change) error
}

// divider is a target whose send can fail after the target has stored some of the changes.
type divider interface {
	// arrived returns how many of the first changes of the last send the target has stored.
	arrived() int
}

// throttled is a target that can ask the forwarder to wait longer than its usual backoff.
type throttled interface {
	// nextAttempt returns the earliest time at which send may be called again.
	nextAttempt() time.Time
}

// keeper is a target that records what it has, and has work to do between batches.
type keeper interface {
	// open comes before every other call, and close after them.
	open(ctx context.Context, feed string, from Follower, report func(what string, err error)) error
	close(ctx context.Context)
	// missing returns the changes of a batch that the target does not have yet.
	missing(client.Batch) ([]api.Change, error)
	// upkeep is called regularly, also while there are no changes.
	upkeep(ctx context.Context) error
}

// Forwarder sends the changes of a feed to a target.
type Forwarder struct {
	Feed   string
	Target Target
	// Pause is the time between two attempts at first; it doubles up to a minute.
	Pause time.Duration
	// Patience is how long Run repeats its first requests to the cluster while they fail with a client.Retryable error. If it is
	// not positive, Run returns the first failure.
	Patience time.Duration
	// Report receives failures that do not end the forwarding, with what did not happen.
	Report func(what string, err error)
	// Warn receives the failures that Run overcomes at once, such as a lost connection to a member. If it is nil, Report gets them.
	Warn func(what string, err error)
}

// Run forwards changes until ctx ends. While the target fails, the feed shows its error. Run waits for a directory that another
// forwarder of the feed writes to, and fails if the directory is that of another feed. For the default feed it returns
// ErrNoCheckpoint, and sends nothing.
func (f Forwarder) Run(ctx context.Context, from Follower) error {
	if f.Feed == api.DefaultFeed {
		return ErrNoCheckpoint
	}
	if f.Report == nil {
		f.Report = func(string, error) {}
	}
	if f.Warn == nil {
		f.Warn = f.Report
	}

	retry := client.Retrier{Patience: f.Patience, Failing: func(err error) { f.Report("the cluster did not serve a request; trying again", err) }}
	for {
		begun := false
		failure := f.run(ctx, from, &begun)
		if begun || f.Patience <= 0 || !client.Retryable(failure) {
			return failure
		}
		if err := retry.Pause(ctx, failure); err != nil {
			return err
		}
	}
}

// run opens the target and follows the feed. It sets begun when the first batch arrives.
func (f Forwarder) run(ctx context.Context, from Follower, begun *bool) error {
	kept, _ := f.Target.(keeper)
	if kept != nil {
		if err := kept.open(ctx, f.Feed, from, f.Report); err != nil {
			return err
		}
		defer kept.close(ctx)
	}
	q := client.FeedQuery{Feed: f.Feed, Checkpoint: true, Lost: func(err error) {
		f.Warn("a connection was lost; continuing on another member", err)
		if kept != nil {
			_ = kept.upkeep(ctx) // the next batch repeats it, and reports a failure
		}
	}, Stranded: func(err error) { f.Report("no member can send the newest changes; still trying", err) }}

	var w window
	return from.Follow(ctx, q, func(b client.Batch) error {
		*begun = true
		rest := b.Changes
		if kept != nil {
			b.Accepted = nil // A keeper skips changes, and records its progress itself.
			b.Progress = nil // It would block the keeper's upkeep while the feed is paused.
			err := f.retry(ctx, b, func() (err error) {
				if err = kept.upkeep(ctx); err == nil {
					rest, err = kept.missing(b)
				}
				return err
			})
			if err != nil {
				return err
			}
		}
		return f.deliver(ctx, b, rest, &w)
	})
}

// deliver sends the changes of a batch, in parts that fit in w. The checkpoint may pass those that have arrived, so that a change
// which the target refuses does not make a restart repeat them.
func (f Forwarder) deliver(ctx context.Context, b client.Batch, changes []api.Change, w *window) error {
	accepted := b.Accepted
	if accepted == nil {
		accepted = func(int) {}
	}

	take := func(rest []api.Change) int { return f.Target.take(rest[:w.limit(len(rest))]) }

	for done := 0; done < len(changes); {
		n := take(changes[done:])
		err := f.retry(ctx, b, func() error {
			err := f.Target.send(ctx, changes[done:done+n])
			if err == nil {
				return nil
			}

			stored := done
			if d, divides := f.Target.(divider); divides {
				stored += d.arrived()
				accepted(stored)
			}

			// The smaller batch also waits for the backoff, because the target may still be working on the abandoned one.
			if w.failed(err) {
				done = stored
				n = take(changes[done:])
			}
			return err
		})
		if err != nil {
			return err
		}

		w.accepted(n)
		done += n
		accepted(done)
	}
	return nil
}

// retry repeats a step of a batch until it succeeds, ctx ends, the feed is rewound, or the target is gone. Of several failures with
// the same text, Report gets the first. The policy of package client is for members; a target is retried after any failure.
func (f Forwarder) retry(ctx context.Context, b client.Batch, step func() error) error {
	var reported string
	for pause := max(f.Pause, time.Microsecond); ; pause = min(2*pause, max(time.Minute, f.Pause)) {
		// A batch can take minutes, during which the checkpoint should move and a pause should take effect.
		if b.Progress != nil {
			if err := b.Progress(); err != nil {
				return err
			}
		}

		err := step()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if b.Failing != nil {
			if rewound := b.Failing(err); rewound != nil && !errors.Is(err, ErrGone) {
				return rewound
			}
		}
		if errors.Is(err, ErrGone) {
			return err
		}
		if err.Error() != reported {
			reported = err.Error()
			f.Report("the target did not accept changes; retrying until it does", err)
		}

		delay := pause + rand.N(pause/4+1)
		if t, throttles := f.Target.(throttled); throttles {
			// A long wait is split into minutes, so that the feed still shows that its forwarder is alive.
			delay = max(delay, min(time.Until(t.nextAttempt()), time.Minute))
		}
		if err := backOff(ctx, b, delay); err != nil {
			return err
		}
	}
}

// backOff waits for delay, but returns an error as soon as the feed is rewound or removed.
func backOff(ctx context.Context, b client.Batch, delay time.Duration) error {
	const lookEvery = 2 * time.Second

	end := time.Now().Add(delay)
	for b.Progress != nil && time.Until(end) > lookEvery {
		if err := client.Sleep(ctx, lookEvery); err != nil {
			return err
		}
		if err := b.Progress(); err != nil {
			return err
		}
	}
	return client.Sleep(ctx, max(time.Until(end), 0))
}

// limits bound one delivery to a webhook or a program.
type limits struct {
	timeout               time.Duration
	batchSize, batchBytes int
}

// makeLimits checks the options of a target, and gives those that are 0 their defaults.
func makeLimits(timeout time.Duration, batchSize, batchBytes int) (l limits, err error) {
	switch {
	case timeout < 0:
		return l, fmt.Errorf("--request-timeout %s: expected a positive duration", timeout)
	case batchSize < 0 || batchSize > MaxBatchSize:
		return l, fmt.Errorf("--batch-size %d: expected 1 to %d", batchSize, MaxBatchSize)
	case batchBytes < 0 || batchBytes > MaxBatchBytes:
		return l, fmt.Errorf("--batch-bytes %d: expected 1 to %d", batchBytes, MaxBatchBytes)
	}
	return limits{cmp.Or(timeout, DefaultRequestTimeout), cmp.Or(batchSize, DefaultBatchSize), cmp.Or(batchBytes, DefaultBatchBytes)}, nil
}

// encodeLines returns changes as a feed has them, one JSON object a line.
func encodeLines(changes []api.Change) ([]byte, error) {
	var b bytes.Buffer
	for _, c := range changes {
		if err := verbatim.Encode(&b, c); err != nil {
			return nil, err
		}
	}
	return b.Bytes(), nil
}

// To returns the target that a URL names. secretFile has the secret that signs the requests to a webhook.
func To(feed, to, secretFile string) (Target, error) {
	if dir, ok := directoryOf(to, runtime.GOOS); ok {
		return &files{dir: dir, now: time.Now}, nil
	}
	if _, err := parseWebhookURL(to); err != nil {
		return nil, errors.New("the target is neither an http or https URL nor a file URL like file:///var/lib/changes or, on Windows, file:///C:/changes") // it may contain a password
	}
	return Webhook(feed, to, WebhookOptions{SecretFiles: []string{secretFile}})
}
