package postings

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// This file caches runs for all of a store's readers. Each run has a separate entry, for two reasons:
// together they may exceed the maximum entry size, and while a backlog is being merged, every commit changes
// the set of runs but not their contents.

type runKey struct {
	collection entity.CollectionID
	number     uint64
}

// runSpan identifies the runs in a view.
type runSpan struct {
	merging entity.Merging
	count   int // starting at merging.First
}

func readRunSpan(view *state.View, c entity.CollectionID) (span runSpan, err error) {
	span.merging, err = readMerging(view, c)
	if err != nil {
		return span, err
	}

	_, upper := entity.RunBounds(c)
	it := view.Iter(entity.AppendRunKey(nil, c, span.merging.First), upper)
	defer closing.Into(&err, it)
	if it.Last() {
		span.count = int(entity.RunIn(it.Key()) + 1 - span.merging.First)
	}
	return span, nil
}

// storedRuns returns the view's runs, reading only the uncached ones from the store.
func (r *Cached) storedRuns() (_ storedRuns, err error) {
	span, err := Remember(r, kindRuns, nil, func() (runSpan, int, error) {
		span, err := readRunSpan(r.view, r.collection)
		return span, len(span.merging.From), err
	})
	if err != nil {
		return storedRuns{}, err
	}

	first := runKey{r.collection, span.merging.First}
	stored := storedRuns{merging: span.merging, records: make([][]byte, span.count)}
	if r.cache.recallRuns(r.view.Revision(), first, stored.records) {
		return stored, nil
	}

	it := r.view.Iter(entity.RunBounds(r.collection))
	defer closing.Into(&err, it)
	for i := range stored.records {
		if stored.records[i] != nil {
			continue
		}

		run := runKey{r.collection, first.number + uint64(i)}
		key := entity.AppendRunKey(nil, run.collection, run.number)
		if !it.SeekGE(key) || !bytes.Equal(it.Key(), key) {
			return storedRuns{}, errors.Join(it.Error(), fmt.Errorf("run %d is missing", run.number))
		}
		record := bytes.Clone(it.Value())
		if err := it.Error(); err != nil {
			return storedRuns{}, err
		}
		stored.records[i] = r.cache.shareRun(r.view.Revision(), run, record)
	}
	return stored, nil
}

// recallRuns fills records with the cached runs that are valid at revision, starting at first. It reports
// whether all were found.
func (c *cache) recallRuns(revision uint64, first runKey, records [][]byte) (all bool) {
	c.account.Lock()
	defer c.account.Unlock()

	all = true
	for i := range records {
		records[i] = c.run(revision, runKey{first.collection, first.number + uint64(i)})
		all = all && records[i] != nil
	}
	return all
}

// run returns a run as of revision, or nil if it is not cached. REQUIRES: account held.
func (c *cache) run(revision uint64, key runKey) []byte {
	// A run number is reused only after a range deletion.
	e := c.runs[key]
	if e == nil || c.floor > min(e.revision, revision) {
		return nil
	}
	e.Touch()
	return e.value.([]byte)
}

// shareRun caches a run that was read at revision. It returns the copy to use, which may be one that another
// reader cached first.
func (c *cache) shareRun(revision uint64, key runKey, record []byte) []byte {
	c.account.Lock()
	defer c.account.Unlock()
	if shared := c.run(revision, key); shared != nil {
		return shared
	}
	if c.floor > revision {
		return record
	}

	c.dropRun(key)
	e := &entry{c.account.NewEntry(func() { delete(c.runs, key) }), record, revision}
	c.runs[key] = e
	e.Resize(int64(entryBytes + cap(record)))
	return record
}

// dropRun evicts a run if it is cached. REQUIRES: account held.
func (c *cache) dropRun(key runKey) {
	if e := c.runs[key]; e != nil {
		e.Drop()
	}
}
