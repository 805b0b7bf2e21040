package move

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/importer"
	tabular "github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// readsPerPage is the approximate cost of listing one page, in single-item reads.
	readsPerPage = 32
	// itemReaders is the number of concurrent single-item reads.
	itemReaders = 8
	// typeSample is the number of values sampled to infer a rare attribute's type.
	typeSample = 50
)

// earlierTypes infers the types of a delimited file's columns from the items already in the collection. It
// keeps the sampled items in r.sample.
func (r *importRun) earlierTypes(ctx context.Context, have *api.CollectionAnswer) (map[string]tabular.Type, error) {
	stock := &r.sample
	sample := func(q client.ListQuery) (more bool, _ error) {
		page, err := r.collection.List(ctx, q)
		for _, item := range page.Items {
			stock.Add(item.Attrs)
		}
		return page.Next != "", err
	}
	columns := r.file.Form().Columns
	more, err := sample(client.ListQuery{Limit: api.MaxListLimit})
	for _, c := range columns {
		if more && err == nil && !stock.Has(c.Name) && c.Type != tabular.Empty && c.Name != r.file.Columns[importer.ID] {
			_, err = sample(client.ListQuery{Filter: client.Quote(c.Name) + ":*", Limit: typeSample})
		}
	}
	return stock.Types(columns, have.Attributes), err
}

// hasWrappers reports whether the collection's items contain MongoDB Extended JSON wrappers, which earlier
// releases imported as plain objects. If so, existing filters rely on paths into those objects.
func (r *importRun) hasWrappers(ctx context.Context) (bool, error) {
	// The first page may not contain any, so also query the paths where the file has wrappers.
	queries := []client.ListQuery{{Limit: api.MaxListLimit}}
	for _, path := range r.file.WrapperPaths() {
		queries = append(queries, client.ListQuery{Filter: client.Quote(path) + ":*", Limit: 1})
	}

	for _, q := range queries {
		page, err := r.collection.List(ctx, q)
		if err != nil {
			return false, err
		}
		for _, item := range page.Items {
			if tabular.HasWrappers(item.Attrs) {
				return true, nil
			}
		}
	}
	return false, nil
}

// compare compares the file with the collection's items. It pages through the collection until that has cost
// as much as fetching the file's items individually, and then switches to individual reads. A small file is
// therefore quick even with a large collection. --delete-missing always needs the full listing.
func (r *importRun) compare(ctx context.Context) error {
	meter := r.f.Meter("phase 1 of 2, comparing", showEvery)
	defer meter.Clear()
	work := kit.Work{Unit: "items"} // The length of the list is not known.
	q, last := client.ListQuery{Limit: api.MaxListLimit}, ""
	for pages := uint64(0); r.choices.DeleteMissing || pages <= r.catalog.Len()/readsPerPage; pages++ {
		page, err := r.collection.List(ctx, q)
		if err != nil {
			return err
		}
		for _, item := range page.Items {
			r.comparison.Add(item.ID, item.Attrs)
			r.spellings.Add(item.Attrs)
			r.newestVersion = max(r.newestVersion, item.Version)
			last = item.ID
		}
		work.Done += uint64(len(page.Items))
		meter.Update(work)
		if page.Next == "" {
			return nil
		}
		q.Next = page.Next
	}
	work.Total = work.Done
	for range r.catalog.IDs(last) {
		work.Total++
	}
	var mu sync.Mutex
	readers, reading := errgroup.WithContext(ctx)
	readers.SetLimit(itemReaders)
	for id := range r.catalog.IDs(last) {
		if reading.Err() != nil {
			break
		}
		readers.Go(func() error {
			item, err := r.collection.Item(reading, id)
			if err != nil && !client.IsNotFound(err) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				r.comparison.Add(id, item.Attrs)
				r.spellings.Add(item.Attrs)
				r.newestVersion = max(r.newestVersion, item.Version)
			}
			work.Done++
			meter.Update(work)
			return nil
		})
	}
	if err := readers.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// checkCatalog compares a file of items with the collection, and returns the warnings.
func (r *importRun) checkCatalog(ctx context.Context) (warnings []string, _ error) {
	if r.choices.DeleteMissing {
		if err := r.checkComplete(); err != nil {
			return nil, err
		}
	}
	r.catalog.KeepVariants(&r.sample)
	r.comparison = r.catalog.Compare()
	if err := r.compare(ctx); err != nil && !client.HasCode(err, api.CodeUnknownCollection) {
		return nil, err
	}
	return r.comparison.Warnings(), r.checkMissing(ctx)
}

// importItems summarizes the effect of an item import on the collection.
type importItems struct {
	Rows      uint64 `json:"rows"`
	Continued uint64 `json:"continued"` // continuation rows of the preceding item
	Repeated  uint64 `json:"repeated"`  // other rows with the id of an earlier row
	Merge     bool   `json:"merge"`

	New      uint64            `json:"new"`
	Existing uint64            `json:"existing"` // items that are replaced or merged
	Losing   uint64            `json:"losing"`   // existing items that lose an attribute
	Dropped  map[string]uint64 `json:"dropped"`  // the number of items that lose each attribute
	// Missing counts the items that --delete-missing deletes. FirstMissing lists the first few ids.
	Missing      uint64   `json:"missing"`
	FirstMissing []string `json:"first_missing"`
	// MissingVariants counts the variants that existing items lose.
	MissingVariants uint64 `json:"missing_variants"`
}

func (r *importRun) describeItems() *importItems {
	file, c := r.catalog, r.comparison
	return &importItems{
		Rows: file.Rows, Continued: file.Continued.Count, Repeated: file.Repeated.Count, Merge: r.choices.Merge,
		New: file.Len() - c.Existing, Existing: c.Existing, Losing: c.Losing, Dropped: c.Dropped,
		Missing: uint64(len(c.Missing)), FirstMissing: append([]string{}, c.Missing[:min(len(c.Missing), previewRows)]...),
		MissingVariants: c.MissingVariants,
	}
}

// preview returns the lines of the preview.
func (i *importItems) preview() []string {
	existing := "existing"
	if i.Merge {
		existing = "merged; empty cells change nothing"
	}
	lines := []string{fmt.Sprintf("%s in %s: %s new, %s %s",
		words.Plural(i.New+i.Existing, "item"), words.Plural(i.Rows, "row"), words.Count(i.New), words.Count(i.Existing), existing)}
	if i.Missing > 0 {
		lines = append(lines, fmt.Sprintf("%s missing from the file will be deleted, such as %s", words.Plural(i.Missing, "item"), strings.Join(i.FirstMissing, ", ")))
	}
	if i.MissingVariants > 0 {
		lines = append(lines, words.Plural(i.MissingVariants, "variant")+" missing from the file will be removed")
	}
	return lines
}
