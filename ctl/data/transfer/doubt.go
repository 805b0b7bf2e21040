package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// If some of a collection's items lose their totals, no import position can describe which events the
// collection contains. A doubt records that. It is stored as a note in the collection, so it is transferred
// along with the position.

// The causes of a doubt.
const (
	causeMerge = "merge"
	causeReset = "shard_reset"
)

// doubt records that a collection may be missing some of the events before a source's position.
type doubt struct {
	Cause string `json:"cause"`
	Mark  string `json:"mark"` // the position's mark; the doubt lapses when the position changes
}

func (d doubt) text() string {
	text, _ := json.Marshal(d) // Strings cannot fail.
	return string(text)
}

// doubtSource returns the name of the note that holds the doubt about source.
func doubtSource(source string) string {
	sum := sha256.Sum256([]byte(source))
	return fmt.Sprintf("import-doubt-%x", sum[:16])
}

var linesDigest = regexp.MustCompile(`^[0-9a-f]{64}$`)

// isImport reports whether a source is the position of an import, whose mark is the digest of its lines.
func isImport(s api.Source) bool { return linesDigest.MatchString(s.Mark) }

// isNote reports whether s is a note, a source in which tidalctl stores a string. A note's line count is just
// its number of updates.
func isNote(s api.Source) bool {
	return bookkeeping.MatchString(s.Name) || strings.HasPrefix(s.Name, "import-") && !isImport(s)
}

// positionsUpTo returns collection's sources, excluding notes, that have not advanced since the log entry at
// index.
func (c *Cluster) positionsUpTo(ctx context.Context, collection string, index uint64) (all []api.Source, _ error) {
	for after := ""; ; {
		var page api.Sources
		err := c.retry(ctx, func() (err error) {
			page, err = c.Client.StoredSources(ctx, collection, after)
			return err
		})
		if client.HasCode(err, api.CodeUnknownCollection) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}

		for _, s := range page.Sources {
			if s.Index <= index && !isNote(s) {
				all = append(all, s)
			}
		}
		if page.Next == "" {
			return all, nil
		}
		after = page.Next
	}
}

// resetDoubts calls fn with a doubt line for each import that predates a shard reset. Within this cluster,
// such imports are recognized by their log indexes, but those mean nothing in the target.
func (c *Cluster) resetDoubts(ctx context.Context, collection string, fn func(api.Change) error) error {
	settings, err := c.settings(ctx, collection)
	if err != nil || settings == nil || settings.ResetIndex == 0 {
		return err
	}
	positions, err := c.positionsUpTo(ctx, collection, settings.ResetIndex)
	if err != nil {
		return err
	}

	for _, s := range positions {
		if !isImport(s) {
			continue
		}
		note := &api.AppliedSource{Name: doubtSource(s.Name)}
		note.Lines = 1
		note.Mark = doubt{Cause: causeReset, Mark: s.Mark}.text()
		if err := fn(factLine(collection, api.Applied{Source: note})); err != nil {
			return err
		}
	}
	return nil
}

// CheckComplete returns a *ConflictError if collection may be missing events that the import earlier has
// already loaded.
func (c *Cluster) CheckComplete(ctx context.Context, collection string, earlier api.Source) error {
	settings, err := c.settings(ctx, collection)
	if err != nil {
		return err
	}
	if settings != nil && earlier.Index <= settings.ResetIndex {
		return incomplete(collection, earlier, causeReset)
	}

	text, err := load.Note(ctx, c.Client, c.note(collection, doubtSource(earlier.Name)))
	var d doubt
	_ = json.Unmarshal([]byte(text), &d) // Without a note, there is no doubt.
	if err != nil || d.Mark != earlier.Mark {
		return err
	}
	return incomplete(collection, earlier, d.Cause)
}

func incomplete(collection string, earlier api.Source, cause string) error {
	loss := map[string]string{
		causeMerge: "a merge has since replaced the totals of some items",
		causeReset: "a shard reset has since discarded writes",
	}[cause]
	return &ConflictError{ConflictPositions, fmt.Sprintf("%d events of this file were imported into %q, but %s, so it is unknown which of them the "+
		"collection has; for exact counts, delete the collection, restore, copy or create it again, and repeat the import; "+
		"to accept the loss, import only the later rows, as a separate file", earlier.Lines, collection, loss)}
}
