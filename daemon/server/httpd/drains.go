package httpd

import (
	"net/http"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
)

// postDrain records that a member is about to be stopped. It runs on the leader.
func (s *commands) postDrain(w http.ResponseWriter, r *request) error {
	req, err := decodeDrain(r.body)
	if err != nil {
		return err
	}

	drained, err := s.ops.Drain(r.Context(), req)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, drained)
}

func decodeDrain(body []byte) (api.DrainRequest, error) {
	req := api.DrainRequest{DurationMS: api.DefaultDrainMS}
	if err := record.Object(body, &req); err != nil {
		return req, err
	}
	if req.Name == "" {
		return req, api.BadField("name", "is missing: the name of the member")
	}

	for _, text := range []struct{ field, value string }{{"holder", req.Holder}, {"by", req.By}, {"reason", req.Reason}} {
		if size := len(text.value); size > api.MaxDrainText {
			return req, api.BadField(text.field, "has %d bytes; the limit is %d", size, api.MaxDrainText).Exceeds(float64(size), api.MaxDrainText, "bytes")
		}
		if strings.ContainsFunc(text.value, unicode.IsControl) {
			return req, api.BadField(text.field, "is %s; expected one line without control characters", quoted(text.value))
		}
	}

	for _, code := range req.Override {
		if code != api.CheckDrained {
			return req, api.BadField("override", "is %s; only %q can be overridden", quoted(code), api.CheckDrained)
		}
	}
	return req, within("duration_ms", req.DurationMS, api.MinDrainMS, api.MaxDrainMS)
}

// postUndrain ends a member's drain. It runs on the leader.
func (s *commands) postUndrain(w http.ResponseWriter, r *request) error {
	var req api.UndrainRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if req.Name == "" {
		return api.BadField("name", "is missing: the name of the member")
	}

	ended, err := s.ops.Undrain(r.Context(), req)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, ended)
}
