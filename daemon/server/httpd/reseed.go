package httpd

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/record"
)

// reseedWithin is how long the answer of a reseed may take in all: it ends when there is no progress.
const reseedWithin = 24 * time.Hour

func decodeReseed(body []byte) (api.ReseedRequest, error) {
	req := api.ReseedRequest{StallTimeoutMS: api.DefaultStallTimeoutMS}
	if err := record.Object(body, &req); err != nil {
		return req, err
	}
	if req.Region == "" {
		return req, api.BadField("region", "is missing: the name of the member whose data is replaced")
	}
	if req.From == req.Region {
		return req, api.BadField("from", "is the member itself")
	}
	return req, within("stall_timeout_ms", req.StallTimeoutMS, api.MinStallTimeoutMS, api.MaxStallTimeoutMS)
}

// within refuses a number of milliseconds outside [low, high].
func within(field string, v, low, high int64) error {
	limit := low
	switch {
	case v > high:
		limit = high
	case v >= low:
		return nil
	}
	return api.BadField(field, "%d is not between %d and %d", v, low, high).Exceeds(float64(v), float64(limit), "ms")
}

// postReseed has the data of the member that the body names replaced.
func (s *commands) postReseed(w http.ResponseWriter, r *request) error {
	req, err := decodeReseed(r.body)
	if err != nil {
		return err
	}
	if !req.NoWait && !req.DryRun {
		r.within = reseedWithin
		if err := extend(w, r.within); err != nil {
			return err
		}
	}
	err = s.onMember(w, r, req.Region, func(w http.ResponseWriter, r *request) error {
		started, err := s.ops.Reseed(r.Context(), req)
		return s.answerVerb(w, r, started, err, req.NoWait)
	})
	if err != nil {
		return withoutResponse(req.Region, err, req.DryRun) // a dry run would have changed nothing
	}
	return nil
}

// postVerify has the members compare their states. It runs on the leader.
func (s *commands) postVerify(w http.ResponseWriter, r *request) error {
	req := api.VerifyRequest{TimeoutMS: api.DefaultVerifyTimeoutMS}
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if err := within("timeout_ms", req.TimeoutMS, api.MinVerifyTimeoutMS, api.MaxVerifyTimeoutMS); err != nil {
		return err
	}
	r.within = time.Duration(req.TimeoutMS)*time.Millisecond + verbGrace
	if err := extend(w, r.within); err != nil {
		return err
	}
	return s.onLeader(w, r, func(w http.ResponseWriter, r *request) error {
		out, err := s.ops.Verify(r.Context(), req)
		if err != nil {
			return err
		}
		p := s.self.Position()
		setReflected(w.Header(), p.Term, p.Applied)
		return writeJSON(w, http.StatusOK, out)
	})
}

// postClear removes the replaced data that the member which the body names has kept.
func (s *commands) postClear(w http.ResponseWriter, r *request) error {
	var req api.ClearRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if req.Region == "" {
		return api.BadField("region", "is missing: the name of the member whose kept data is removed")
	}
	return s.onMember(w, r, req.Region, func(w http.ResponseWriter, r *request) error {
		started, err := s.ops.ClearKept(r.Context(), req)
		return s.answerVerb(w, r, started, err, false)
	})
}

// noShardNumber is the error for a valid JSON body whose field shard is absent or below 1.
func noShardNumber(body []byte) error {
	var given struct {
		Shard *int `json:"shard"`
	}
	if json.Unmarshal(body, &given) != nil || given.Shard == nil {
		return api.BadField("shard", "is missing: the shard number")
	}
	return api.BadField("shard", "is %d, expected 1 to the number of shards, which is at most %d", *given.Shard, shard.MaxCount)
}

// postResetShard lets a shard that has lost all its copies begin again, without its items.
func (s *commands) postResetShard(w http.ResponseWriter, r *request) error {
	var req api.ShardResetRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if req.Shard < 1 {
		return noShardNumber(r.body)
	}
	return s.onLeader(w, r, func(w http.ResponseWriter, r *request) error {
		started, err := s.ops.ResetShard(r.Context(), req)
		return s.answerVerb(w, r, started, err, false)
	})
}
