package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// checkpointEvery is the minimum interval between checkpoints, and between error reports.
	checkpointEvery = time.Second
	// newErrorEvery limits how often the reported error message can change, because each change costs a log
	// entry.
	newErrorEvery = 10 * time.Second
)

var (
	errRewound      = errors.New("the feed was rewound")
	errBeforeRewind = errors.New("the member has not applied the feed's latest rewind yet")
)

// isRewound reports whether err means that a rewind has invalidated the consumer's position.
func isRewound(err error) bool {
	return HasCode(err, api.CodeRewound) || errors.Is(err, errRewound)
}

// checkpoint stores the progress of a consumer, and keeps track of the epoch that it belongs to.
type checkpoint struct {
	client      *Client
	query       FeedQuery
	ownPosition bool // the caller's position does not depend on the checkpoint

	at, stored string // the position that was reached, and the one that was stored
	last       time.Time

	epoch   uint64 // the epoch that at belongs to, or 0 if unknown
	ended   uint64 // the last epoch that a rewind has ended
	rewound bool   // no batch was accepted since a rewind

	allowed bool // the leader has confirmed that the key may store the checkpoint
	paused  bool // according to the response to the last checkpoint

	failure           string // the error that the feed shows
	failed, triedLast time.Time
}

// opened records a new stream's epoch. It returns an error if the stream and the checkpoint are on different
// sides of a rewind.
func (p *checkpoint) opened(epoch uint64) error {
	switch {
	case epoch == 0 || p.ownPosition:
		return nil
	case epoch <= p.ended || epoch < p.epoch:
		return errBeforeRewind
	case p.epoch != 0 && epoch > p.epoch:
		return errRewound
	}
	p.epoch = epoch
	return nil
}

// authorize returns an error unless the key may store the checkpoint. Otherwise a key that is not the feed's consumer
// would handle the same changes on every run, and be refused only afterwards.
func (p *checkpoint) authorize(ctx context.Context) error {
	if !p.query.Checkpoint || p.allowed {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	err := p.client.CheckConsumer(ctx, p.query.Feed)
	p.allowed = err == nil
	return err
}

// rewind forgets the progress.
func (p *checkpoint) rewind() {
	*p = checkpoint{client: p.client, query: p.query, ended: max(p.ended, p.epoch), rewound: true}
}

// reach advances to position and saves a checkpoint if one is due. It only returns non-retryable errors.
func (p *checkpoint) reach(ctx context.Context, position string) error {
	p.at = position
	isStored := p.at == p.stored && p.failure == ""
	if !p.query.Checkpoint || p.at == "" || isStored || time.Since(p.last) < checkpointEvery {
		return nil
	}
	p.last = time.Now()
	err := p.store(ctx, api.Checkpoint{After: p.at})
	if err == nil {
		p.stored, p.failure = p.at, ""
		return nil
	}
	if finalRefusal(err) {
		return err
	}
	if p.query.Lost != nil {
		p.query.Lost(err)
	}
	return nil // The next checkpoint supersedes this one.
}

// pass implements Batch.Accepted for the first changes of a batch. Rows of a snapshot may have no position.
func (p *checkpoint) pass(changes []api.Change) {
	for _, c := range slices.Backward(changes) {
		if c.ID != "" {
			p.at = c.ID
			return
		}
	}
}

// progress implements Batch.Progress.
func (p *checkpoint) progress(ctx context.Context) error {
	var err error
	if isStalled := p.failure != "" && p.at == p.stored; !isStalled {
		err = p.reach(ctx, p.at)
	} else if time.Since(p.triedLast) >= checkpointEvery {
		err = p.poll(ctx) // The feed may have been paused since the last attempt.
	}
	if err != nil {
		return err
	}
	return p.awaitResume(ctx, func() error { return nil })
}

// holdBack keeps b waiting while the feed is paused. A member stops sending at once, but b may have been on its way for
// a long time. Meanwhile handle gets empty batches, as it would from the member.
func (p *checkpoint) holdBack(ctx context.Context, b Batch, handle func(Batch) error) error {
	if len(b.Changes) == 0 {
		return nil
	}

	empty := b
	empty.Changes = nil
	empty.Position = b.After
	return p.awaitResume(ctx, func() error { return handle(empty) })
}

// awaitResume returns when the feed is not known to be paused, and calls meanwhile once a second until then.
func (p *checkpoint) awaitResume(ctx context.Context, meanwhile func() error) error {
	for p.paused {
		if err := p.poll(ctx); err != nil {
			return err
		}
		if !p.paused {
			break
		}

		if err := meanwhile(); err != nil {
			return err
		}
		if err := Sleep(ctx, checkpointEvery); err != nil {
			return err
		}
	}
	return nil
}

// poll updates p.paused by repeating the checkpoint, which writes nothing. It only fails if the feed has been
// rewound, or the cluster refuses the checkpoint for good.
func (p *checkpoint) poll(ctx context.Context) error {
	err := p.store(ctx, api.Checkpoint{After: p.at, Error: p.failure})
	if isRewound(err) || finalRefusal(err) {
		return err
	}
	return nil
}

// failing implements Batch.Failing. It also stores the progress before the failure.
func (p *checkpoint) failing(ctx context.Context, cause error) error {
	if cause == nil || time.Since(p.triedLast) < checkpointEvery {
		return nil
	}
	text := strings.ToValidUTF8(cause.Error(), "?")
	text = strings.ToValidUTF8(text[:min(len(text), api.MaxNoteBytes)], "")
	if p.failure != "" && time.Since(p.failed) < newErrorEvery {
		text = p.failure // Resending the same message writes nothing, but still detects a rewind.
	}
	c := api.Checkpoint{Error: text}
	if p.at != p.stored {
		c.After = p.at
	}
	p.triedLast = time.Now()
	switch err := p.store(ctx, c); {
	case isRewound(err):
		return err
	case err == nil:
		p.stored = p.at
		if text != p.failure {
			p.failure, p.failed = text, time.Now()
		}
	}
	return nil // the next attempt reports again
}

// store saves c with the current epoch.
func (p *checkpoint) store(ctx context.Context, c api.Checkpoint) error {
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	c.Epoch = p.epoch
	feed, _, err := p.client.Checkpoint(ctx, p.query.Feed, c)
	if err == nil {
		p.paused = feed.Paused
	}
	return err
}

// finish saves the final position, even if ctx is cancelled. If that position is already saved, the feed
// keeps any reported error.
func (p *checkpoint) finish(ctx context.Context) {
	if p.at == p.stored {
		return
	}
	p.last = time.Time{}
	_ = p.reach(context.WithoutCancel(ctx), p.at)
}
