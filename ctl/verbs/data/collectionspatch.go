package data

import (
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/record"
)

// tryPatch applies patch to a copy of the collection now, using the server's own validation code. It returns
// the problem that the server would report, if any. reweighs is true if the patch changes the half-life or a
// weight in a collection that already has signals.
func tryPatch(now api.CollectionAnswer, patch json.RawMessage, at time.Time) (reweighs bool, _ *api.Problem) {
	settings, have, err := settingsOf(now)
	if err != nil {
		return false, nil // The members run a newer release, so this tidalctl cannot validate the patch.
	}

	want, sharded, err := record.PatchSchema(&settings, patch)
	if err != nil {
		return false, api.ProblemOf(err)
	}
	if sharded != now.Sharded {
		return false, api.NewProblem(api.CodeSchemaInUse, fmt.Sprintf("collection %q: whether it is sharded cannot change", now.Name))
	}

	// Any id but 0 marks a collection that exists.
	c := entity.Collection{ID: 1, Name: now.Name, Schema: have, Sharded: now.Sharded, InUse: now.InUse}
	reweighs = c.InUse && c.Reweighs(&want)
	if _, err := c.Reweigh(want, at.UnixMilli(), at.UnixMilli()); err != nil {
		return false, api.NewProblem(api.CodeSchemaInUse, fmt.Sprintf("collection %q: %v", now.Name, err))
	}
	return reweighs, nil
}

// settingsOf returns c's settings in both their API and stored forms.
func settingsOf(c api.CollectionAnswer) (settings api.Schema, stored entity.Schema, err error) {
	body, err := json.Marshal(c)
	if err != nil {
		return settings, stored, err
	}
	if err := json.Unmarshal(body, &settings); err != nil {
		return settings, stored, err
	}

	declared, err := record.Declaration(body)
	return settings, declared.Schema, err
}

// patchReindexes reports whether patch would cause the collection to be reindexed. The patch must have passed
// tryPatch.
func patchReindexes(now api.CollectionAnswer, patch json.RawMessage) bool {
	var want struct {
		Analysis *int
		Search   api.SearchSettings
	}
	want.Search = api.SearchSettings{Fields: maps.Clone(now.Search.Fields), Language: now.Search.Language, Links: now.Search.Links, Plain: now.Search.Plain}
	_ = json.Unmarshal(patch, &want) // The server rejects values of the wrong type.

	moves := want.Analysis != nil && *want.Analysis != now.Analysis
	hidesMarkup := now.Analysis >= text.Version3.Number() // Earlier versions search all links and markup.
	hidesOtherwise := want.Search.Links != now.Search.Links || want.Search.Plain != now.Search.Plain
	readsOtherTexts := !maps.Equal(want.Search.Fields, now.Search.Fields) || hidesMarkup && hidesOtherwise
	return moves || readsOtherTexts || want.Search.Language != now.Search.Language
}
