package httpd

import (
	"bytes"
	"fmt"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
)

// decodePartition checks a partition as far as that depends on its request alone. Region becomes Members.
func decodePartition(body []byte) (api.PartitionRequest, error) {
	var req api.PartitionRequest
	if err := record.Object(body, &req); err != nil {
		return req, err
	}
	given := 0
	for _, is := range []bool{req.Region != "", req.Members != nil, req.Split != nil} {
		if is {
			given++
		}
	}
	if given != 1 {
		return req, api.BadField("members", "expected exactly one of members, region and split, which select the links to cut; got %d", given)
	}
	if req.Region != "" {
		req.Members, req.Region = []string{req.Region}, ""
	}
	seen := map[string]bool{}
	side := func(field string, names []string) error {
		if len(names) == 0 {
			return api.BadField(field, "must list at least one member")
		}
		for _, name := range names {
			if seen[name] {
				return api.BadField(field, "%s is listed twice", quoted(name))
			}
			seen[name] = true
		}
		return nil
	}
	if req.Members != nil {
		if err := side("members", req.Members); err != nil {
			return req, err
		}
	}
	if n := len(req.Split); req.Split != nil && n < 2 {
		return req, api.BadField("split", "has %d sides, expected at least 2", n)
	}
	for i, names := range req.Split {
		if err := side(fmt.Sprintf("split[%d]", i), names); err != nil {
			return req, err
		}
	}
	switch req.Direction {
	case "", api.DirectionBoth, api.DirectionIn, api.DirectionOut:
	default:
		return req, api.BadField("direction", "%s is not one of both, in or out", quoted(req.Direction))
	}
	switch req.QuorumLoss {
	case "", api.QuorumLossAllow, api.QuorumLossForbid:
	default:
		return req, api.BadField("quorum_loss", "%s is neither allow nor forbid", quoted(req.QuorumLoss))
	}
	if d := req.DelayMS; d < 0 || d > api.MaxDelayMS {
		return req, api.BadField("delay_ms", "%d is not between 0 and %d", d, api.MaxDelayMS).Exceeds(float64(d), api.MaxDelayMS, "ms")
	}
	switch d := req.DurationMS; {
	case d == 0:
		return req, api.BadField("duration_ms", "is missing: every fault needs a duration")
	case d < api.MinFaultMS:
		return req, api.BadField("duration_ms", "%d is below the minimum of %d", d, api.MinFaultMS).Exceeds(float64(d), api.MinFaultMS, "ms")
	}
	return req, nil
}

// postPartition cuts members off from each other. With the marker it does this member's own part.
func (s *commands) postPartition(w http.ResponseWriter, r *request) error {
	req, err := decodePartition(r.body)
	if err != nil {
		return err
	}
	if r.marked {
		if req.OperationID == "" {
			return api.BadField("operation_id", "is missing: it identifies the faults")
		}
		out, err := s.ops.TakePartition(r.Context(), req)
		if err != nil {
			return err
		}
		return writeJSON(w, http.StatusOK, out)
	}
	started, err := s.ops.Partition(r.Context(), req)
	return s.answerVerb(w, r, started, err, false)
}

// postHeal ends faults. With the marker it ends this member's own.
func (s *commands) postHeal(w http.ResponseWriter, r *request) error {
	var req api.HealRequest
	if len(bytes.TrimSpace(r.body)) > 0 {
		if err := record.Object(r.body, &req); err != nil {
			return err
		}
	}
	if r.marked {
		if req.Region != "" {
			return api.BadField("region", "is not allowed between members; send the id of the partition")
		}
		return writeJSON(w, http.StatusOK, s.ops.TakeHeal(req))
	}
	if err := s.self.Removed(); err != nil { // it would ask the members of its last roster
		return err
	}
	started, err := s.ops.Heal(r.Context(), req)
	return s.answerVerb(w, r, started, err, false)
}
