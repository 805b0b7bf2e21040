package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/blevesearch/bleve/v2"
	"github.com/blevesearch/bleve/v2/analysis/lang/en"
	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// engine is what is measured.
type engine interface {
	// add stores and indexes documents, durable or not.
	add([]document) error
	// search returns the ids of the ten best documents. typos says that the text may have typing errors.
	search(text string, typos bool) ([]string, error)
	close() error
}

const (
	batch = 1000 // documents that are indexed together
	now   = 1_760_000_000_000
)

// tidal is the state of one member, to which a log of items is applied.
type tidal struct {
	dir   string
	store *state.Store
	m     *apply.Machine
	next  uint64
	clock int64 // the time of the log, in Unix milliseconds
}

func openTidal() (*tidal, error) {
	dir, err := os.MkdirTemp("", "rank-")
	if err != nil {
		return nil, err
	}
	t := &tidal{dir: dir, next: 2, clock: now}
	o := state.Options{FS: vfs.Default, Dir: filepath.Join(dir, "state"), Bulky: entity.BulkyTables()}
	g := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	first := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: g.ConfState()}
	if err := state.Create(o, first, func(b *state.Batch) error { return apply.Bootstrap(b, g.Roster()) }); err != nil {
		return nil, err
	}
	if t.store, err = state.Open(o); err != nil {
		return nil, err
	}
	if t.m, err = apply.New(t.store); err != nil {
		return nil, err
	}
	return t, t.apply(command.EncodeFeature(ident.Eager))
}

func (t *tidal) apply(data []byte) error {
	e := &pb.Entry{Term: new(uint64(1)), Index: new(t.next), Type: pb.EntryNormal.Enum(), Data: data}
	t.next++
	return t.m.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}})
}

func (t *tidal) write(records ...command.Record) error {
	return t.apply(command.EncodeWrites(ident.MakeStamp(t.clock), [][]byte{command.EncodeWrite(command.Write{Records: records})}))
}

// writeAll writes records in batches, and does all that is left for the search index then.
func (t *tidal) writeAll(records []command.Record) error {
	for part := range slices.Chunk(records, batch) {
		if err := t.write(part...); err != nil {
			return err
		}
	}
	for {
		view := t.store.NewView()
		behind, err := apply.Behind(view)
		if err := errors.Join(err, view.Close()); err != nil || !behind {
			return err
		}
		if err := t.write(command.Index{Most: apply.StepItems}); err != nil {
			return err
		}
	}
}

func (t *tidal) add(documents []document) error {
	var records []command.Record
	for _, d := range documents {
		attrs, err := json.Marshal(map[string]string{"text": d.Text, "title": d.Title}) // sorts the keys
		if err != nil {
			return err
		}
		records = append(records, command.Item{ID: d.ID, Attrs: attrs})
	}
	return t.writeAll(records)
}

// stock adds the products of a shop.
func (t *tidal) stock(products []product) error {
	var records []command.Record
	for _, p := range products {
		attrs, err := json.Marshal(p) // The fields are in the order of their names.
		if err != nil {
			return err
		}
		records = append(records, command.Item{ID: p.ID, Attrs: attrs})
	}
	return t.writeAll(records)
}

// watch adds the films that people know, and a signal for each time that one of them has seen one.
func (t *tidal) watch(people []person) error {
	films := map[string]bool{}
	var items, views []command.Record
	for _, p := range people {
		for _, film := range p.known {
			if !films[film] {
				films[film] = true
				items = append(items, command.Item{ID: film, Attrs: []byte("{}")})
			}
			views = append(views, command.Signal{Item: film, Type: "view", User: p.name, Milli: 1000})
		}
	}
	return errors.Join(t.writeAll(items), t.writeAll(views))
}

// embed adds items with these vectors.
func (t *tidal) embed(vectors [][]byte) error {
	var records []command.Record
	for i, v := range vectors {
		records = append(records, command.Item{ID: itemID(i), Attrs: []byte("{}")}, command.Embedding{Item: itemID(i), Vector: v})
	}
	return t.writeAll(records)
}

func (t *tidal) search(text string, _ bool) ([]string, error) {
	ids, _, err := t.ask(query.SearchRequest{Text: text, Limit: 10})
	return ids, err
}

// passing returns the share of checks that hold, for pages of the default size. A search that is refused does not hold.
func (t *tidal) passing(checks []check) (share float64, _ error) {
	const pageSize = 20
	passed := 0
	for _, c := range checks {
		r := query.SearchRequest{Limit: pageSize}
		r.SetInput(c.text)
		page, matches, err := t.ask(r)
		if _, refused := errors.AsType[api.ClientError](err); err != nil && !refused {
			return 0, fmt.Errorf("search for %q: %w", c.text, err)
		}
		if err == nil && c.holds(page, matches) {
			passed++
		}
	}
	return float64(passed) / float64(len(checks)), nil
}

// near returns the ids of the items with the embeddings that are most similar to v.
func (t *tidal) near(v []byte) ([]string, error) {
	ids, _, err := t.ask(query.SearchRequest{Vector: v, Limit: 10})
	return ids, err
}

func (t *tidal) ask(r query.SearchRequest) (ids []string, matches int, err error) {
	view := t.store.NewView()
	defer func() { err = errors.Join(err, view.Close()) }()
	r.Collection = command.DefaultCollection
	found, err := querytest.Search(view, r)
	for _, h := range found.Hits {
		ids = append(ids, h.ID)
	}
	return ids, found.Matches, err
}

// feed returns the ids of the first ten items that a user has not seen: by their feed, or by signals alone.
func (t *tidal) feed(user string, personal bool) ([]string, error) {
	return t.rank(query.FeedRequest{User: user, Limit: 10, Personal: personal, Unseen: true})
}

// rank returns the ids of a feed. It waits while the panel of users is being built.
func (t *tidal) rank(r query.FeedRequest) (ids []string, err error) {
	view := t.store.NewView()
	defer func() { err = errors.Join(err, view.Close()) }()
	r.Collection, r.Now, r.Exact = command.DefaultCollection, now, true
	found, err := querytest.Feed(view, r)
	for ; found.Building && err == nil; found, err = querytest.Feed(view, r) {
		time.Sleep(10 * time.Millisecond)
	}
	for _, r := range found.Items {
		ids = append(ids, r.ID)
	}
	return ids, err
}

func (t *tidal) close() error { return errors.Join(t.store.Close(), os.RemoveAll(t.dir)) }

// other is a bleve index on disk, with its English analysis and BM25.
type other struct {
	dir   string
	index bleve.Index
}

func openBleve() (*other, error) {
	dir, err := os.MkdirTemp("", "rank-")
	if err != nil {
		return nil, err
	}
	field := bleve.NewTextFieldMapping()
	field.Analyzer, field.Store, field.IncludeInAll, field.IncludeTermVectors = en.AnalyzerName, true, false, false
	documents := bleve.NewDocumentMapping()
	documents.AddFieldMappingsAt("text", field)
	mapping := bleve.NewIndexMapping()
	mapping.DefaultMapping, mapping.ScoringModel = documents, "bm25"
	index, err := bleve.New(filepath.Join(dir, "index"), mapping)
	return &other{dir, index}, err
}

func (o *other) add(documents []document) error {
	for part := range slices.Chunk(documents, batch) {
		b := o.index.NewBatch()
		for _, d := range part {
			if err := b.Index(d.ID, map[string]string{"text": d.Title + " " + d.Text}); err != nil {
				return fmt.Errorf("index %s: %w", d.ID, err)
			}
		}
		if err := o.index.Batch(b); err != nil {
			return err
		}
	}
	return nil
}

func (o *other) search(text string, typos bool) ([]string, error) {
	q := bleve.NewMatchQuery(text)
	q.SetField("text")
	if typos {
		q.SetFuzziness(1)
	}
	found, err := o.index.Search(bleve.NewSearchRequestOptions(q, 10, 0, false))
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, h := range found.Hits {
		ids = append(ids, h.ID)
	}
	return ids, nil
}

func (o *other) close() error { return errors.Join(o.index.Close(), os.RemoveAll(o.dir)) }
