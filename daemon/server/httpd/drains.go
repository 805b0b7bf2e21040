package httpd

import (
	"cmp"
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

	if err := cmp.Or(checkDrainText("holder", req.Holder), checkDrainText("by", req.By), checkDrainText("reason", req.Reason)); err != nil {
		return req, err
	}

	for _, code := range req.Override {
		if code != api.CheckDrained {
			return req, api.BadField("override", "is %s; only %q can be overridden", quoted(code), api.CheckDrained)
		}
	}
	return req, within("duration_ms", req.DurationMS, api.MinDrainMS, api.MaxDrainMS)
}

// checkDrainText checks a text that is shown to other operators.
func checkDrainText(field, value string) error {
	if size := len(value); size > api.MaxDrainText {
		return api.BadField(field, "has %d bytes; the limit is %d", size, api.MaxDrainText).Exceeds(float64(size), api.MaxDrainText, "bytes")
	}
	if strings.ContainsFunc(value, unicode.IsControl) {
		return api.BadField(field, "is %s; expected one line without control characters", quoted(value))
	}
	return nil
}

// postUndrain ends a member's drains. It runs on the leader.
func (s *commands) postUndrain(w http.ResponseWriter, r *request) error {
	var req api.UndrainRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if req.Name == "" {
		return api.BadField("name", "is missing: the name of the member")
	}
	if err := checkDrainText("by", req.By); err != nil {
		return err
	}

	ended, err := s.ops.Undrain(r.Context(), req)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, ended)
}
