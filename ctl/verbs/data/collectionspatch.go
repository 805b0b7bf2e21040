package data

import (
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/text"
)

// tryPatch applies a patch to a copy of a collection, with the code of the members. It returns the problem with which they would
// refuse the patch, or else whether signals that exist would be followed by another half-life or weight.
func tryPatch(now api.CollectionAnswer, patch json.RawMessage, at time.Time) (reweighs bool, _ *api.Problem) {
	settings, have, err := settingsOf(now)
	if err != nil {
		return false, nil // The members are of a later release, whose rules this program lacks.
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

// settingsOf returns the settings of a collection as a request has them, and as the members store them.
func settingsOf(c api.CollectionAnswer) (settings api.Schema, stored entity.Schema, err error) {
	body, err := json.Marshal(c)
	if err != nil {
		return settings, stored, err
	}
	if err := json.Unmarshal(body, &settings); err != nil {
		return settings, stored, err
	}

	stored, _, err = record.Declaration(body)
	return settings, stored, err
}

// patchReindexes reports whether a patch that tryPatch has accepted changes the terms of a collection.
func patchReindexes(now api.CollectionAnswer, patch json.RawMessage) bool {
	var want struct {
		Analysis *int
		Search   api.SearchSettings
	}
	want.Search = api.SearchSettings{Fields: maps.Clone(now.Search.Fields), Language: now.Search.Language, Links: now.Search.Links, Plain: now.Search.Plain}
	_ = json.Unmarshal(patch, &want) // The member refuses values of other types.

	moves := want.Analysis != nil && *want.Analysis != now.Analysis
	hidesMarkup := now.Analysis >= text.Version3.Number() // Earlier versions search all links and markup.
	hidesOtherwise := want.Search.Links != now.Search.Links || want.Search.Plain != now.Search.Plain
	readsOtherTexts := !maps.Equal(want.Search.Fields, now.Search.Fields) || hidesMarkup && hidesOtherwise
	return moves || readsOtherTexts || want.Search.Language != now.Search.Language
}
