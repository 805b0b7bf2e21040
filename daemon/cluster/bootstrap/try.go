package bootstrap

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// TryWithin is the timeout that Try applies to each seed.
const TryWithin = joinWithin + peer.OpenTimeout

// Try performs a dry run of Invite and the subsequent join. It returns one check per seed.
func (s *Seeker) Try(ctx context.Context, req api.SeedRequest) (checks []api.Check) {
	earlier := s.invitation()
	req.Rejoin = req.Rejoin || earlier.Rejoin
	req.NonVoter = req.NonVoter || earlier.NonVoter
	req.HoldShards = req.HoldShards || earlier.HoldShards

	for _, seed := range req.Seeds {
		leader, err := s.try(ctx, seed, req)
		check := api.Check{Code: api.CheckSeed, OK: true, Detail: fmt.Sprintf("%s: the leader %s would admit %s, and each can connect to the other", seed, leader, s.opts.Name)}
		if err != nil {
			check = failedCheck(seed, err)
		}
		checks = append(checks, check)
	}
	return checks
}

// try returns the name of the leader that would admit this member.
func (s *Seeker) try(ctx context.Context, seed string, req api.SeedRequest) (string, error) {
	if err := s.checkRole(req); err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, TryWithin)
	defer cancel()
	in, err := s.ask(ctx, seed, req)
	if err != nil {
		return "", err
	}

	if _, err := s.opts.Probe(ctx, in.Leader.GRPCAddr); err != nil {
		return "", fmt.Errorf("%s cannot connect to the leader %s at %s: %w", s.opts.Name, in.Leader.Name, in.Leader.GRPCAddr, err)
	}
	return in.Leader.Name, nil
}

func failedCheck(seed string, err error) api.Check {
	check := api.Check{Code: api.CheckSeed, Detail: seed + ": " + err.Error()}
	p, refused := errors.AsType[*api.Problem](err)
	switch {
	case !refused:
	case p.Field == "dry_run":
		check.Code = api.CheckUnknown
		check.Detail = seed + ": its version of tidald does not support a dry run of a join"
	case p.Field == "grpc_addr":
		check.Code = api.CheckReachable
		check.Detail = p.Detail
	default:
		check.Code = string(p.Code)
		check.Detail = seed + ": " + p.Detail
	}
	return check
}
