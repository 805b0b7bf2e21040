package changefeed

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Cache holds the decoded collections and named feeds of the last state that was read through it. Every use
// validates it against the caller's view, so it needs no invalidation and may outlive a replica. The zero value
// is empty. It is safe for concurrent use, and must not be copied.
type Cache struct {
	catalog  atomic.Pointer[catalog]  // the last result of catalogOf
	registry atomic.Pointer[registry] // the last result of registryOf
}

// registry holds the named feeds of a state. Callers share it, so it is immutable. All slices are sorted by name.
type registry struct {
	digest state.Digest // of the state that it was read from
	feeds  []api.Feed

	settings    []*document[api.FeedSettings]
	checkpoints []*document[progress]
	epochs      []*document[progress] // includes the tombstones of removed feeds
}

// document is a decoded item of one of the feeds' collections.
type document[T any] struct {
	name   string
	record string // the stored form of value
	value  T
}

// registryOf returns the named feeds in view. Background tasks call it several times a second, so it reads
// nothing unless some item has changed, and then decodes only the records that differ.
func (c *Cache) registryOf(view *state.View) (*registry, error) {
	last := c.lastRegistry()
	next := &registry{digest: view.Position().Digest}
	if sameItems(last.digest, next.digest) {
		return last, nil
	}

	var err error
	next.settings, err = readDocuments(view, feeds, last.settings)
	if err != nil {
		return nil, err
	}
	next.checkpoints, err = readDocuments(view, checkpoints, last.checkpoints)
	if err != nil {
		return nil, err
	}
	next.epochs, err = readDocuments(view, epochs, last.epochs)
	if err != nil {
		return nil, err
	}

	next.feeds = last.feeds
	if !next.sameDocuments(last) {
		next.feeds = next.join()
	}
	c.registry.Store(next)
	return next, nil
}

// lastRegistry returns the last result of registryOf, which may be out of date, or an empty registry.
func (c *Cache) lastRegistry() *registry {
	if last := c.registry.Load(); last != nil {
		return last
	}
	return &registry{}
}

// sameItems reports whether two digests prove that their states have the same collections and items.
func sameItems(a, b state.Digest) bool {
	if a.Version != entity.DigestVersion || b.Version != entity.DigestVersion {
		return false
	}
	return a.Sums[entity.SumItems] == b.Sums[entity.SumItems] && a.Sums[entity.SumCollections] == b.Sums[entity.SumCollections]
}

func (r *registry) sameDocuments(other *registry) bool {
	return slices.Equal(r.settings, other.settings) && slices.Equal(r.checkpoints, other.checkpoints) && slices.Equal(r.epochs, other.epochs)
}

// join combines each feed's settings with its effective checkpoint.
func (r *registry) join() []api.Feed {
	all := make([]api.Feed, len(r.settings))
	for i, d := range r.settings {
		p := effective(valueOf(r.checkpoints, d.name), valueOf(r.epochs, d.name))
		all[i] = api.Feed{Name: d.name, FeedSettings: d.value, Checkpoint: new(p.Checkpoint), ClaimedBy: p.ClaimedBy}
	}
	return all
}

// valueOf returns the value of the named document, or the zero value if there is none.
func valueOf[T any](documents []*document[T], name string) (value T) {
	i, found := slices.BinarySearchFunc(documents, name, func(d *document[T], name string) int { return strings.Compare(d.name, name) })
	if found {
		value = documents[i].value
	}
	return value
}

// readDocuments returns all items of the collection in, sorted by name. It reuses the unchanged documents of
// known, which is an earlier result.
func readDocuments[T any](view *state.View, in string, known []*document[T]) ([]*document[T], error) {
	all := make([]*document[T], 0, len(known))
	err := scanItems(view, in, func(name, record []byte) error {
		for len(known) > 0 && known[0].name < string(name) {
			known = known[1:]
		}
		if len(known) > 0 && known[0].name == string(name) && known[0].record == string(record) {
			all = append(all, known[0])
			return nil
		}

		d := &document[T]{name: string(name), record: string(record)}
		if err := decode(record, &d.value); err != nil {
			return fmt.Errorf("read the change feed %q: %w", name, err)
		}
		all = append(all, d)
		return nil
	})
	return all, err
}

// scanItems calls do for each item of the collection in, in the order of their ids. id and record are valid until
// do returns.
func scanItems(view *state.View, in string, do func(id, record []byte) error) error {
	c, ok, err := collection(view, in)
	if err != nil || !ok {
		return err
	}

	prefix := entity.AppendItemKey(nil, c, "")
	return view.Scan(prefix, entity.AppendItemKey(nil, c+1, ""), func(key, record []byte) error {
		return do(key[len(prefix):], record)
	})
}

// decode unmarshals the attributes of an item's record into value.
func decode(record []byte, value any) error {
	item, err := entity.DecodeItem(record)
	if err != nil {
		return err
	}
	return json.Unmarshal(item.Attrs, value)
}
