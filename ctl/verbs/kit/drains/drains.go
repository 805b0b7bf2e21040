// Package drains records in the cluster that tidalctl is about to stop a member, so that other operators' changes take
// that into account. Every command that restarts a member goes through it.
package drains

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	// Poll is how often a refused drain is requested again.
	Poll = 500 * time.Millisecond
	// requestWithin is slightly longer than the leader's own limit for a request.
	requestWithin = 10 * time.Second
)

// UnrecordedError reports that a drain cannot be recorded in this cluster or with this key. Commands then continue without
// the record, because a restart may be needed to finish the upgrade or to repair the member.
type UnrecordedError struct{ Why string }

func (e *UnrecordedError) Error() string {
	return "the drain is not recorded, because " + e.Why + "; make sure that nobody else stops a member meanwhile"
}

// Operator returns who is running the command, as in "ann@laptop".
func Operator(env func(string) string) string {
	name := cmp.Or(env("SUDO_USER"), env("USER"))
	if current, err := user.Current(); name == "" && err == nil {
		name = current.Username
	}

	if host, err := os.Hostname(); err == nil {
		name += "@" + host
	}
	return strings.ToValidUTF8(name[:min(len(name), api.MaxDrainText)], "")
}

// KnowsOwners reports whether the leader in s accepts the fields of api.UndrainRequest that came with ident.CapOwners.
func KnowsOwners(s api.Status) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.IsLeader && ident.ParseCapabilities(r.Capabilities).Has(ident.CapOwners)
	})
}

// Record sends one drain request. It returns an *UnrecordedError if drains are not available, and a *cmderr.RefusedError if
// another drain is in the way.
func Record(ctx context.Context, c *client.Client, req api.DrainRequest) (*api.Drain, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	drained, _, err := c.Drain(ctx, req)
	refused, isProblem := errors.AsType[*client.ProblemError](err)
	if !isProblem {
		return drained.Drain, err
	}

	switch refused.Problem.Code {
	case api.CodeCapabilityMissing:
		return nil, &UnrecordedError{Why: "the cluster has not finished its upgrade to a release that records drains"}
	case api.CodeNotAllowed:
		return nil, &UnrecordedError{Why: "the API key lacks the operate role"}
	case api.CodeDrained:
		return nil, Refusal(strings.TrimPrefix(refused.Problem.Detail, "drain "+req.Name+": "))
	}
	return nil, err
}

// Refusal returns the error for a stop that has to wait for someone else's.
func Refusal(detail string) error {
	return &cmderr.RefusedError{
		Code: api.CheckDrained, Detail: detail, Retryable: true,
		Try: []string{"tidalctl status", "tidalctl members undrain --help  # only if that member is not going to be stopped"},
	}
}

// IsTransient reports whether a drain that failed with err may succeed if it is requested again.
func IsTransient(err error) bool {
	_, isRefused := errors.AsType[*cmderr.RefusedError](err)
	_, isLost := errors.AsType[*client.LostError](err)
	return isRefused || isLost || errors.Is(err, context.DeadlineExceeded) || client.Retryable(err)
}

// Await records a drain, waiting for at most limit until the other drains allow it. see receives the reason for the wait.
//
// A drain ends as soon as its member stores entries again, which can be before the member serves its shards. So after a
// refusal, Await also waits until the cluster is healthy twice in a row. The second look lets the other operator see a
// healthy cluster, which their command waits for.
func Await(ctx context.Context, c *client.Client, req api.DrainRequest, limit time.Duration, see func(string)) (*api.Drain, error) {
	deadline := time.Now().Add(limit)
	healthyLooks := 0
	var obstacle error

	for {
		if obstacle == nil || healthyLooks >= 2 {
			drain, err := recordProbed(ctx, c, req)
			if err == nil || ctx.Err() != nil || !IsTransient(err) {
				return drain, err
			}
			obstacle = err
			healthyLooks = 0
		}

		if time.Now().After(deadline) {
			return nil, obstacle
		}
		see("waiting: " + reasonOf(obstacle))
		if err := client.Sleep(ctx, Poll); err != nil {
			return nil, err
		}

		healthyLooks++
		if s, _, err := c.Status(ctx); err != nil || s.Health.Level != api.HealthOK {
			healthyLooks = 0
		}
	}
}

func reasonOf(err error) string {
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); ok {
		return refused.Detail
	}
	return err.Error()
}
