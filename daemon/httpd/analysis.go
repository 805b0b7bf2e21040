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

// This file lets clients write back the settings that they have read while an upgrade is not final. The log cannot name an analysis
// before version 3 until it uses ident.CapAnalyses.

// omitEarlyAnalysis removes such a name from a declaration if the log cannot have it, and reports whether it did. Errors: those of a
// linearizable read.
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

// declareAtEarlierLeader repeats a declaration that the leader has refused, without the fields that an earlier release does not take.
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

// hasOtherAnalysis reports whether a collection is known to have another analysis than wanted after the entry with an index. A failed read
// is no error, because the write has succeeded.
func (s *writes) hasOtherAnalysis(ctx context.Context, name string, index uint64, wanted text.Version) bool {
	now, _, err := s.data.Collection(ctx, name, data.Read{MinIndex: index})
	return err == nil && now.Analysis != wanted.Number()
}
