package httpd

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/ops"
)

// join admits a member. It runs on the leader.
func (s *commands) join(w http.ResponseWriter, r *request) error {
	var req api.JoinRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	c := membership.Candidate{Name: req.Name, GRPCAddr: req.GRPCAddr, HTTPAddr: req.HTTPAddr, Rejoin: req.Rejoin, DryRun: req.DryRun}
	c.NonVoter, c.HoldShards = req.NonVoter, req.HoldShards
	var err error
	if c.Incarnation, err = ident.ParseIncarnation(req.Incarnation); err != nil {
		return api.BadField("incarnation", "%v", err)
	}
	if req.Capabilities != "" {
		bits, err := strconv.ParseUint(req.Capabilities, 10, 64)
		if err != nil {
			return api.BadField("capabilities", "is %s; expected a number, as a string", quoted(req.Capabilities))
		}
		c.Capabilities = ident.Capabilities(bits)
	}
	joined, err := s.ops.Join(r.Context(), c)
	if err != nil {
		return err
	}
	setReflected(w.Header(), joined.Term, joined.Index)
	return writeJSON(w, http.StatusOK, joined)
}

// seeds gives this member, which belongs to no cluster yet, the members to ask.
func (s *commands) seeds(w http.ResponseWriter, r *request) error {
	var req api.SeedRequest
	if err := record.Object(r.body, &req); err != nil {
		return err
	}
	if len(req.Seeds) == 0 || len(req.Seeds) > api.MaxSeeds {
		return api.BadField("seeds", "has %d URLs; expected 1 to %d", len(req.Seeds), api.MaxSeeds)
	}
	for i, seed := range req.Seeds {
		u, err := config.ParseSeed(seed)
		if err != nil {
			return api.BadField(fmt.Sprintf("seeds[%d]", i), "%v", err)
		}
		req.Seeds[i] = u
	}
	if req.HoldShards && !req.NonVoter {
		return api.BadField("hold_shards", "needs non_voter: every voter holds shards")
	}
	if req.DryRun {
		if err := extend(w, time.Duration(len(req.Seeds))*bootstrap.TryWithin); err != nil {
			return err
		}
		return writeJSON(w, http.StatusOK, s.ops.TrySeeds(r.Context(), req))
	}
	seeded, err := s.ops.Invite(req)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, seeded)
}

// memberVerb returns the handler of a verb about one member, which runs on the leader.
func (s *commands) memberVerb(verb string) handler {
	return func(w http.ResponseWriter, r *request) error {
		req, err := decodeMemberVerb(r.body)
		if err != nil {
			return err
		}
		if req.HoldShards && verb != ops.VerbDemote {
			return api.BadField("hold_shards", "is only for demote, not for %s", verb)
		}
		if req.ID != "" && verb != ops.VerbRemove {
			return api.BadField("id", "is only for remove, not for %s", verb)
		}
		if id, err := ident.ParseMemberID(req.ID); req.ID != "" && (err != nil || id == 0) {
			return api.BadField("id", "is %s; expected a member id, as shown by tidalctl members list", quoted(req.ID))
		}
		r.within = time.Duration(req.TimeoutMS)*time.Millisecond + verbGrace
		if err := extend(w, r.within); err != nil {
			return err
		}
		return s.onLeader(w, r, func(w http.ResponseWriter, r *request) error {
			started, err := s.ops.ChangeMember(r.Context(), verb, req)
			return s.answerVerb(w, r, started, err, req.NoWait)
		})
	}
}

func decodeMemberVerb(body []byte) (api.MemberRequest, error) {
	req := api.MemberRequest{TimeoutMS: api.DefaultMemberTimeoutMS}
	if err := record.Object(body, &req); err != nil {
		return req, err
	}
	if req.Name == "" {
		req.Name = req.Region
	}
	if req.Region != "" && req.Region != req.Name {
		return req, api.BadField("region", "is %s, but name is %s; set only one of them", quoted(req.Region), quoted(req.Name))
	}
	return req, checkCommand("name", req.Name, "the name of the member", req.TimeoutMS, api.MinMemberTimeoutMS, api.MaxMemberTimeoutMS)
}
