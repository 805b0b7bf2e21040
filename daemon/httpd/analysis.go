package httpd

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/data"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/proxy"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/text"
)

// This file lets clients write back the settings that they have read while an upgrade is not finalized. The
// log cannot record an analyzer version below 3 until ident.CapAnalyses is active.

// omitEarlyAnalysis removes an analyzer version below 3 from declared if the log cannot record it yet, and
// reports whether it did. It may perform a linearizable read.
func (s *writes) omitEarlyAnalysis(ctx context.Context, declared *entity.Schema) (omitted bool, _ error) {
	if !declared.NamesEarlyAnalysis {
		return false, nil
	}
	canName, err := s.data.SurelyUses(ctx, ident.CapAnalyses)
	if err != nil || canName {
		return false, err
	}

	declared.OmitAnalysis()
	return true, nil
}

// declareAtEarlierLeader retries a declaration that the leader rejected, without the fields that earlier
// releases do not accept.
func (s *writes) declareAtEarlierLeader(r *request, c command.Collection, send sendToLeader) (*proxy.Response, error) {
	body, err := record.DeclarationForEarlier(r.body)
	if err != nil {
		return nil, err
	}
	response, err := send(body)
	if err != nil || !c.Schema.NamesEarlyAnalysis {
		return response, err
	}

	var declared api.Declared
	isApplied := response.Status < http.StatusMultipleChoices && json.Unmarshal(response.Body, &declared) == nil && declared.Version != nil
	if isApplied && s.hasOtherAnalysis(r.Context(), c.Name, *declared.Version, c.Schema.Analysis) {
		declared.AnalysisIgnored = true
		response.Body, err = json.Marshal(declared)
	}
	return response, err
}

// hasOtherAnalysis reports whether the named collection is known to have an analyzer version other than
// wanted, once index is applied. It ignores read errors, because the write has already succeeded.
func (s *writes) hasOtherAnalysis(ctx context.Context, name string, index uint64, wanted text.Version) bool {
	now, _, err := s.data.Collection(ctx, name, data.Read{MinIndex: index})
	return err == nil && now.Analysis != wanted.Number()
}
