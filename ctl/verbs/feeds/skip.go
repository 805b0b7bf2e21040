package feeds

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

const usageSkip = "skip unread changes without prompting"

// countFor limits the time spent counting skipped changes.
const countFor = 10 * time.Second

// confirmSkip asks for confirmation if moving the named feed's checkpoint to the position after would skip
// unread changes.
func confirmSkip(ctx context.Context, f *kit.Factory, name, after string, yes bool) error {
	if err := checkFeedName(name); err != nil || after == "" {
		return err
	}
	notDone := "the feed " + name + " was not changed"
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(notDone, err)
	}

	feed, _, err := c.CurrentFeed(ctx, name)
	if client.HasCode(err, api.CodeNotFound) {
		return nil // A new feed has nothing to skip.
	}
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	if err := c.CheckFeed(ctx, api.FeedRequest{FeedSettings: feed.FeedSettings, After: after}); err != nil {
		return ctl.Failed(notDone, err)
	}

	skipped, err := skippedBy(ctx, c, feed, after)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	if feed.State == api.FeedExpired && after == api.AfterSnapshot {
		f.Note("warning: the feed " + name + " has expired, and a snapshot does not replace the signals and user deletions that its consumer has missed")
	}
	if skipped == "" {
		return nil
	}

	f.Note("moving the checkpoint of the feed " + name + " to " + after + " skips " + skipped)
	if err := f.Confirm(ctx, yes, "Skip them?", ctl.Lines("The consumer will not receive the skipped changes.")); err != nil {
		return ctl.Failed(notDone, err)
	}
	return nil
}

// skippedBy describes the changes that feed's consumer would miss if the checkpoint moved to the position
// after. It returns "" if there are none.
func skippedBy(ctx context.Context, c *client.Client, feed api.Feed, after string) (string, error) {
	if after == "" || feed.Checkpoint == nil {
		return "", nil
	}
	if after == api.AfterSnapshot {
		return skippedBySnapshot(ctx, c, feed)
	}

	to, err := position.Parse(after)
	if err != nil {
		return "", err
	}
	from, err := position.Parse(feed.Checkpoint.After)
	switch {
	case err != nil || from.History != to.History:
		return "an unknown number of unread changes, because its checkpoint belongs to another history", nil
	case from.InSnapshot() && to != from:
		return "the unread part of a snapshot", nil
	case to.Compare(from) <= 0:
		return "", nil
	}

	unread, err := countChanges(ctx, c, feed.FeedSettings, from, to)
	if client.HasCode(err, api.CodeHistoryChanged) {
		return "a shard reset, so the consumer may keep data that the cluster has discarded", nil
	}
	if isGap(err) {
		return "an unknown number of unread changes, of which the oldest are no longer available", nil
	}
	if err != nil {
		return "", err
	}
	return unread.describe(), nil
}

// skippedBySnapshot describes the unread changes that a new snapshot would not make up for, or returns "".
func skippedBySnapshot(ctx context.Context, c *client.Client, feed api.Feed) (string, error) {
	if feed.State == api.FeedExpired {
		return "", nil // They are already lost, and this is the way to recover.
	}

	from, err := position.Parse(feed.Checkpoint.After)
	if err != nil {
		return "", err
	}
	to, err := position.Parse(feed.Newest)
	if err != nil {
		return "", err
	}
	from.Row = "" // The changes made during an unfinished snapshot are unread too.

	unread, err := countChanges(ctx, c, feed.FeedSettings, from, to)
	if isGap(err) {
		return "an unknown number of unread changes, which the snapshot may not replace", nil
	}
	if err != nil {
		return "", err
	}

	var kinds []string
	for kind := range unread.byKind {
		if snapshotReplaces(kind, feed.FeedSettings) {
			delete(unread.byKind, kind)
		} else {
			kinds = append(kinds, kind)
		}
	}
	slices.Sort(kinds)

	skipped := unread.describe()
	if len(kinds) > 0 {
		skipped += " (" + strings.Join(kinds, ", ") + ") that the snapshot does not replace"
	}
	return skipped, nil
}

// snapshotReplaces reports whether a consumer that starts again from a snapshot loses nothing by missing a change
// of this kind.
func snapshotReplaces(kind string, settings api.FeedSettings) bool {
	switch kind {
	case api.KindSignal, api.KindDeleteUser:
		return false // A snapshot has only totals, and does not say whose data to erase.
	case api.KindDelete, api.KindDeleteCollection:
		// A snapshot shows a deletion by omitting the items, so it must list the others.
		hasItems := len(settings.Kinds) == 0 || slices.Contains(settings.Kinds, api.KindItem)
		return hasItems && settings.User == ""
	}
	return true
}

// unreadChanges is the result of countChanges.
type unreadChanges struct {
	byKind  map[string]int
	partial bool // The count ran out of time.
}

// describe returns the number of changes in words, or "" if there are certainly none.
func (u unreadChanges) describe() string {
	total := 0
	for _, n := range u.byKind {
		total += n
	}

	switch {
	case u.partial && total == 0:
		return "an unknown number of unread changes, because counting them took too long"
	case u.partial:
		return "at least " + words.Plural(total, "unread change")
	case total == 0:
		return ""
	}
	return words.Plural(total, "unread change")
}

// countChanges counts the changes in (from, to] that match settings. It reads the default feed, because the feed
// itself may be paused or held at a schema change.
func countChanges(ctx context.Context, c *client.Client, settings api.FeedSettings, from, to position.Position) (unreadChanges, error) {
	unread := unreadChanges{byKind: map[string]int{}}
	if to.Compare(from) <= 0 {
		return unread, nil
	}

	counted := errors.New("all changes are counted")
	late := errors.New("the count takes too long")
	ctx, cancel := context.WithTimeoutCause(ctx, countFor, late)
	defer cancel()

	q := client.FeedQuery{Feed: api.DefaultFeed, After: from.String(), Only: kit.Selection(settings)}
	q.Only.Set("data", "none")
	if len(settings.Collections) == 1 { // A list would be ambiguous, because names can contain commas.
		q.Only.Set("collection", settings.Collections[0])
	}

	err := c.Follow(ctx, q, func(b client.Batch) error {
		for _, line := range b.Changes {
			p, err := position.Parse(line.ID)
			if err != nil {
				return err
			}

			selected := len(settings.Collections) == 0 || slices.Contains(settings.Collections, line.Collection)
			if selected && p.Compare(to) <= 0 {
				unread.byKind[line.Kind]++
			}
		}

		p, err := position.Parse(b.Position)
		if err == nil && p.Compare(to) >= 0 {
			return counted
		}
		return err
	})

	unread.partial = errors.Is(err, late)
	if unread.partial || errors.Is(err, counted) {
		return unread, nil
	}
	return unread, err
}
