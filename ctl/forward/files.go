package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	maxFileBytes = 64 << 20
	maxFileAge   = 10 * time.Minute
	// lockEvery is how often a waiting forwarder retries the directory lock.
	lockEvery = 200 * time.Millisecond
)

// describer is a Follower that can also describe its cluster. *client.Client implements it.
type describer interface {
	Members(context.Context) (api.Members, client.Source, error)
	Feed(context.Context, string) (api.Feed, client.Source, error)
}

// files writes changes to numbered files in a directory. The stream always resumes at the checkpoint, so it
// can repeat changes that a forwarder wrote but did not confirm before it was killed. These duplicates are
// skipped unless the feed was rewound.
type files struct {
	dir string
	now func() time.Time

	// The remaining fields are valid between open and close.
	cluster  describer // nil if the Follower is not a describer
	lock     *flock.Flock
	out      *directory
	begun    bool // a batch has arrived
	skipping bool // the stream has not passed the end of the files yet
}

// take allows many changes, because each call of send costs a sync.
func (f *files) take(changes []api.Change) int { return min(len(changes), 1000) }

// open waits until the directory has no other writer, then locks it and claims it for feed.
func (f *files) open(ctx context.Context, feed string, from Follower, report func(string, error)) error {
	var id string
	f.cluster, _ = from.(describer)
	if f.cluster != nil {
		members, _, err := f.cluster.Members(ctx)
		if err != nil {
			return err
		}
		id = members.ClusterID
		// A misspelled feed must not become the owner.
		if named, _, err := f.cluster.Feed(ctx, feed); err != nil {
			return err
		} else if named.Checkpoint == nil {
			return fmt.Errorf("the feed %s has no checkpoint; create a feed of your own with tidalctl feeds create", feed)
		}
	}
	if err := os.MkdirAll(f.dir, 0o755); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(f.dir, lockFile), flock.SetFlag(os.O_CREATE|os.O_RDWR), flock.SetPermissions(0o644))
	err := f.await(ctx, lock, feed, id, report)
	if err == nil {
		f.out, err = openDirectory(f.dir, feed, id, f.now())
	}
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	f.lock, f.begun = lock, false
	return nil
}

// await blocks until it acquires lock. It fails instead of waiting if the directory belongs to another feed
// or cluster.
func (f *files) await(ctx context.Context, lock *flock.Flock, feed, cluster string, report func(string, error)) error {
	for first := true; ; first = false {
		if ok, err := lock.TryLock(); err != nil {
			return fmt.Errorf("lock %s: %w", lock.Path(), err)
		} else if ok {
			return nil
		}
		if err := checkOwner(f.dir, feed, cluster); err != nil {
			return err
		}
		if first {
			report("forwarding has not started; it starts when the other forwarder exits", fmt.Errorf("another forwarder is writing to %s", f.dir))
		}
		if err := client.Sleep(ctx, lockEvery); err != nil {
			return err
		}
	}
}

func (f *files) close(ctx context.Context) {
	f.noteCheckpoint(context.WithoutCancel(ctx))
	_ = f.lock.Close() // nothing was written to it
}

// rewound reports whether the feed has been rewound since the directory state s was saved. b is the stream's
// first batch.
func rewound(s dirState, b client.Batch) bool {
	if b.Rewound {
		return true
	}
	// A feed created by a release without epochs has epoch 1 after the upgrade.
	if b.Epoch != 0 && (s.Epoch != 0 || s.Confirmed != "") && b.Epoch != max(s.Epoch, 1) {
		return true
	}
	// A leader that runs such a release rewinds without starting a new epoch.
	return s.Confirmed != "" && b.After != "" && !reaches(b.After, s.Confirmed)
}

// missing returns the changes in b that have not been written to the files yet.
func (f *files) missing(b client.Batch) ([]api.Change, error) {
	if !f.begun || b.Rewound {
		if rewound(f.out.state, b) {
			if err := f.out.rewind(); err != nil {
				return nil, err
			}
		}
		s := f.out.state
		s.Epoch, s.Confirmed = cmp.Or(b.Epoch, s.Epoch), b.After
		if err := f.out.save(s); err != nil {
			return nil, err
		}
		f.begun, f.skipping = true, true
	}
	if !f.skipping {
		return b.Changes, nil
	}
	var repeated []api.Change
	before := b.After
	for i, c := range b.Changes {
		switch {
		case c.ID == before: // A snapshot resends a changed schema under the previous row's id, and it may be newer than ours.
			repeated = append(repeated, c)
		case !f.out.has(c.ID):
			f.skipping = false
			return append(repeated, b.Changes[i:]...), nil
		}
		before = c.ID
	}
	return nil, nil // The next page of the snapshot repeats the schemas again.
}

func (f *files) send(_ context.Context, changes []api.Change) error {
	lines, err := encodeLines(changes)
	if err != nil {
		return err
	}
	if err := f.finishIfDue(); err != nil {
		return err
	}
	return f.out.add(lines, changes[len(changes)-1].ID, f.now())
}

func (f *files) upkeep(ctx context.Context) error {
	f.noteCheckpoint(ctx)
	return f.finishIfDue()
}

// finishIfDue finishes the partial file if it is large or old enough.
func (f *files) finishIfDue() error {
	if d := f.out; d.state.Finishing || d.size >= maxFileBytes || d.size > 0 && f.now().Sub(d.state.Begun) >= maxFileAge {
		return d.finish()
	}
	return nil
}

// noteCheckpoint records the checkpoint's position if the members do not support epochs. Errors are ignored,
// because the next call tries again.
func (f *files) noteCheckpoint(ctx context.Context) {
	s := f.out.state
	if f.cluster == nil || !f.begun || s.Epoch != 0 || f.out.last == "" || reaches(s.Confirmed, f.out.last) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, client.EndpointTimeout)
	defer cancel()
	if feed, _, err := f.cluster.Feed(ctx, s.Feed); err == nil && feed.Checkpoint != nil && reaches(feed.Checkpoint.After, s.Confirmed) {
		s.Confirmed = feed.Checkpoint.After
		_ = f.out.save(s)
	}
}
