package changefeed

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Creating or rewinding a feed starts a new epoch, which acts as a fencing token. The epoch is stored as a
// separate item that consumers never write. Checkpoints from other epochs are ignored, so a checkpoint that
// was in flight during a rewind cannot undo it.
const epochs = api.ReservedPrefix + "epochs"

const (
	// firstEpoch is the epoch of a feed created by a release without epochs.
	firstEpoch = 1
	// removedFor is the minimum time that a removed feed's tombstone is kept, to fence its consumer if the
	// feed is recreated.
	removedFor = 24 * time.Hour
)

// progress is the stored form of a checkpoint. An epoch's item holds the progress at the start of that epoch.
type progress struct {
	api.Checkpoint
	// Fenced is set if this epoch follows another one. A checkpoint without an epoch could then be from the
	// earlier one, so it cannot move the position.
	Fenced bool `json:"fenced,omitempty"`
	// ClaimedBy is api.Feed.ClaimedBy. It is not among the feed's settings, which clients read and write back.
	ClaimedBy string `json:"claimed_by,omitempty"`
	// Removed marks the epoch of a feed that no longer exists.
	Removed bool  `json:"removed,omitempty"`
	Quiet   quiet `json:"quiet,omitzero"`
}

// progressOf returns the effective checkpoint of the named feed, which must exist.
func progressOf(view *state.View, name string) (progress, error) {
	var saved, began progress
	if _, err := read(view, checkpoints, name, &saved); err != nil {
		return progress{}, err
	}
	if _, err := read(view, epochs, name, &began); err != nil {
		return progress{}, err
	}
	return effective(saved, began), nil
}

// effective returns a feed's checkpoint, given the one that was saved last and the start of its current epoch.
// Either is zero if it is not stored.
func effective(saved, began progress) progress {
	began.Epoch = cmp.Or(began.Epoch, firstEpoch)
	if saved.Epoch != 0 && saved.Epoch != began.Epoch && began.After != "" { // leaders on older releases store no epoch
		return began
	}
	saved.Epoch = began.Epoch
	return saved
}

// nextEpoch returns an epoch greater than any that name has had. known reports whether an earlier epoch is
// still stored.
func nextEpoch(l log, name string) (epoch uint64, known bool, err error) {
	var last progress
	known, err = read(l.view, epochs, name, &last)
	return max(last.Epoch, l.end.Index, firstEpoch) + 1, known, err
}

func addEpoch(b *command.Builder, name string, p progress) {
	b.Add(command.Collection{Name: epochs, Schema: entity.DefaultCollection().Schema})
	add(b, epochs, name, p)
}

// beginEpoch adds the records to b that start a new epoch, and force the named feed's checkpoint to after.
// claimedBy is the API key that holds the feed's claim in the new epoch, if any.
func beginEpoch(b *command.Builder, l log, name, after, claimedBy string, exists bool) error {
	epoch, known, err := nextEpoch(l, name)
	p := progress{Checkpoint: api.Checkpoint{After: after, Epoch: epoch, At: new(time.Now().UTC())}}
	p.Fenced = exists || known
	p.ClaimedBy = claimedBy
	addEpoch(b, name, p)
	add(b, checkpoints, name, p)
	return err
}

// endEpoch adds a tombstone for the named feed to b, and deletes expired tombstones.
func (c *Cache) endEpoch(b *command.Builder, l log, name string) error {
	if err := c.forgetRemoved(b, l.view); err != nil {
		return err
	}
	epoch, _, err := nextEpoch(l, name)
	addEpoch(b, name, progress{Checkpoint: api.Checkpoint{Epoch: epoch, At: new(time.Now().UTC())}, Removed: true})
	return err
}

func (c *Cache) forgetRemoved(b *command.Builder, view *state.View) error {
	const atOnce = 16 // Each removal adds only one tombstone.
	all, err := readDocuments(view, epochs, c.lastRegistry().epochs)
	if err != nil {
		return err
	}

	left := atOnce
	for _, d := range all {
		p := &d.value
		isExpired := p.Removed && p.At != nil && time.Since(*p.At) > removedFor
		if isExpired && left > 0 {
			b.Add(command.Delete{Collection: epochs, ID: d.name})
			left--
		}
	}
	return nil
}

// RewoundError rejects a checkpoint, or ends a stream, that predates the feed's last rewind.
type RewoundError struct {
	Name string
	To   string // the checkpoint
}

func (e *RewoundError) Error() string {
	return fmt.Sprintf("the change feed %q was rewound or created again, and its checkpoint is %s: read it again from there, without after", e.Name, e.To)
}

// Problem implements api.ClientError.
func (e *RewoundError) Problem() *api.Problem { return api.NewProblem(api.CodeRewound, e.Error()) }

// Line returns the stream's final message. Its id is the checkpoint, so that a reconnecting client resumes
// from there.
func (e *RewoundError) Line() *change.Line {
	to, _ := change.ParsePosition(e.To) // checked when it was stored
	return change.MakeLine(api.Change{Kind: api.KindEnd, Problem: e.Problem()}, to)
}

// missingEpoch rejects a checkpoint without an epoch for the named feed, which was rewound and is now at checkpoint.
func missingEpoch(name, checkpoint string) error {
	rewound := RewoundError{Name: name, To: checkpoint}
	advice := ", and send the response's " + api.HeaderFeedEpoch + " header as the epoch field of every checkpoint"
	return api.NewProblem(api.CodeRewound, rewound.Error()+advice)
}

// Fence captures a feed's epoch at one moment. The zero Fence belongs to the default feed, which is never
// rewound.
type Fence struct {
	name string
	at   progress
}

// Fence returns the named feed's current epoch, or a *NotFoundError.
func (s *Source) Fence(name string) (Fence, error) {
	if name == api.DefaultFeed {
		return Fence{}, nil
	}
	log, err := s.look()
	if err != nil {
		return Fence{}, err
	}
	defer func() { _ = log.view.Close() }()
	if ok, err := read(log.view, feeds, name, &struct{}{}); err != nil {
		return Fence{}, err
	} else if !ok {
		return Fence{}, &NotFoundError{name}
	}
	p, err := progressOf(log.view, name)
	return Fence{name, p}, err
}

// Epoch returns the epoch number, or 0 for the default feed.
func (f Fence) Epoch() uint64 { return f.at.Epoch }

// Within returns a *RewoundError if f's epoch has ended, and a *NotFoundError if the feed was removed.
func (s *Source) Within(f Fence) error {
	if f.name == "" {
		return nil
	}
	now, err := s.Fence(f.name)
	if err == nil && now.Epoch() != f.Epoch() {
		return &RewoundError{f.name, now.at.After}
	}
	return err
}

// Checkpoint returns the write that stores a consumer's position. It returns nil if the write can be skipped,
// because c moves past no change and is close to the stored checkpoint. A consumer from an earlier epoch gets
// a *RewoundError.
//
// keyName is the consumer's API key, which claims the feed if it has no consumer yet. The caller must have
// checked it with MayCheckpoint.
func (s *Source) Checkpoint(name, keyName string, c api.Checkpoint) (write []byte, err error) {
	log, err := s.look()
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.view.Close() }()
	f, err := find(log.view, name)
	switch {
	case err != nil:
		return nil, err
	case f.Checkpoint == nil:
		return nil, api.BadField("name", "the feed %s has no checkpoint; create a feed of your own with tidalctl feeds create", name)
	case len(c.Note) > api.MaxNoteBytes:
		return nil, api.BadField("note", "has %d bytes, limit %d", len(c.Note), api.MaxNoteBytes)
	case len(c.Error) > api.MaxNoteBytes:
		return nil, api.BadField("error", "has %d bytes, limit %d", len(c.Error), api.MaxNoteBytes)
	}
	was, err := progressOf(log.view, name)
	if err != nil {
		return nil, err
	}
	if c.Epoch != 0 && c.Epoch != was.Epoch {
		return nil, &RewoundError{name, was.After}
	}
	next := was
	next.Error = c.Error
	if claims(f, keyName, c) {
		next.ClaimedBy = keyName
	}
	unchanged := next == was
	var b command.Builder
	if c.After == "" && (c.Error != "" || c.Epoch != 0) || c.After == was.After && c.Error != "" { // no progress, so leave At unchanged
		if unchanged {
			return nil, nil
		}
		add(&b, checkpoints, name, next)
		return b.Bytes(), nil
	}
	to, err := change.ParsePosition(c.After)
	if err != nil {
		return nil, &PositionError{err}
	}
	quietFrom, from := was.stretch(f.FeedSettings)
	if to.History == from.History && to.Compare(quietFrom) >= 0 && to.Compare(from) < 0 {
		to = from // The positions are equivalent, and the earlier one may have been compacted.
	}

	// A leader with a new disk has a short log, and the consumer may be reading another member's.
	err = log.continues(to, filterOf(f.FeedSettings))
	_, compacted := errors.AsType[*CompactedError](err)
	readElsewhere := compacted && to.History == from.History && to.Compare(from) >= 0
	if err != nil && !readElsewhere {
		return nil, err
	}
	if was.Fenced && c.Epoch == 0 && to != from {
		return nil, missingEpoch(name, was.After)
	}
	if unchanged && c.Note == was.Note && log.expired(f, from) == nil {
		pending, err := s.schemaToConfirm(log, f)
		if err != nil {
			return nil, err
		}
		if _, idle, err := s.firstChange(f, to); err != nil || idle && pending == "" {
			return nil, err
		}
	}

	next.moveTo(to, log.quietBefore(f, from, to), f.FeedSettings)
	next.Note = c.Note
	next.At = new(time.Now().UTC())
	add(&b, checkpoints, name, next)
	return b.Bytes(), nil
}
