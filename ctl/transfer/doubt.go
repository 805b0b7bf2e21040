package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// If some items of a collection lose their totals, the position of an import no longer says which events the collection has, and no
// other position would. A doubt records that. It is a note of the collection, so it travels with the position.

// The causes of a doubt.
const (
	causeMerge = "merge"
	causeReset = "shard_reset"
)

// doubt says that a collection may lack some of the events up to the position of a source.
type doubt struct {
	Cause string `json:"cause"`
	Mark  string `json:"mark"` // of the position; the doubt ends when another position replaces it
}

func (d doubt) text() string {
	text, _ := json.Marshal(d) // Strings cannot fail.
	return string(text)
}

// doubtSource returns the name of the note with the doubt about a source.
func doubtSource(source string) string {
	sum := sha256.Sum256([]byte(source))
	return fmt.Sprintf("import-doubt-%x", sum[:16])
}

var linesDigest = regexp.MustCompile(`^[0-9a-f]{64}$`)

// isImport reports whether a source is the position of an import, whose mark is the digest of its lines.
func isImport(s api.Source) bool { return linesDigest.MatchString(s.Mark) }

// isNote reports whether tidalctl stores a text in a source, whose lines then count only its updates.
func isNote(s api.Source) bool {
	return bookkeeping.MatchString(s.Name) || strings.HasPrefix(s.Name, "import-") && !isImport(s)
}

// positionsUpTo returns the sources of a collection that are no notes and have not advanced after the log entry with this index.
func (c *Cluster) positionsUpTo(ctx context.Context, collection string, index uint64) (all []api.Source, _ error) {
	for after := ""; ; {
		var page api.Sources
		err := c.retry(ctx, func() (err error) {
			page, err = c.Client.StoredSources(ctx, collection, after)
			return err
		})
		if client.HasCode(err, api.CodeNoRoute, api.CodeUnknownCollection) { // An earlier release has no sources.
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

// resetDoubts passes a line with a doubt to fn for each import that precedes the reset of a shard. In this cluster, log indexes show
// those imports, but indexes do not travel.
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

// CheckComplete returns a *ConflictError if a collection may lack events that precede the position of an import. Other errors: those
// of package client.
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
