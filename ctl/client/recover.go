package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// RecoverViews asks every member that can be found how far its disk goes, and returns the responses. If there is
// none, the error is an *UnreachableError. So it is, together with the responses, if a member cannot be reached from here although
// it responds to the other members: a plan without its view would give it up.
func (c *Client) RecoverViews(ctx context.Context) ([]api.RecoverView, error) {
	answers := getAll[api.RecoverView](ctx, c, "/cluster/recover")
	var views []api.RecoverView
	for _, a := range answers {
		if a.err == nil {
			views = append(views, a.value)
		}
	}
	if len(views) == 0 {
		return nil, unreachable("", failuresOf(answers)...)
	}
	return views, c.hiddenMember(ctx, answers)
}

// LocalStatuses asks every member that can be found for its own status, and returns the responses. Unlike RecoverViews, it includes
// members that have no log.
func (c *Client) LocalStatuses(ctx context.Context) []api.LocalStatus {
	var statuses []api.LocalStatus
	for _, a := range getAll[api.LocalStatus](ctx, c, "/cluster/status/local") {
		if a.err == nil {
			statuses = append(statuses, a.value)
		}
	}
	return statuses
}

// hiddenMember returns the error of the first member that was not reached although the status has it running with a log.
func (c *Client) hiddenMember(ctx context.Context, answers []outcome[api.RecoverView]) error {
	status := sync.OnceValue(func() api.Status {
		s, _, _ := c.Status(ctx) // without it, no member is known to run
		return s
	})
	for _, a := range answers {
		e, ok := errors.AsType[*UnreachableError](a.err)
		if ok && slices.ContainsFunc(status().Regions, func(r api.Region) bool { return r.Name == e.Member && r.Reachable && r.LastIndex != nil }) {
			return e
		}
	}
	return nil
}

// survivorOf returns where the survivor of a plan can be asked. The address in the plan counts, too: the endpoints may all be lost.
func (c *Client) survivorOf(ctx context.Context, plan api.RecoverPlan) Place {
	p := Place{Member: plan.Survivor.Name, router: &router{}}
	places, _ := c.Places(ctx)
	if i := slices.IndexFunc(places, func(found Place) bool { return found.Member == p.Member }); i >= 0 {
		p.endpoints, p.router = places[i].endpoints, cmp.Or(places[i].router, p.router)
	}
	p.endpoints = with(p.endpoints, c.advertisedURL(c.endpoints[0].Scheme, plan.Survivor.HTTPAddr, plan.ClusterID))
	return p
}

// RecoverErasures returns the user tombstones on the disk of a plan's survivor.
func (c *Client) RecoverErasures(ctx context.Context, plan api.RecoverPlan) (api.RecoverErasures, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	var erasures api.RecoverErasures
	survivor, err := c.lastRoute(ctx, c.survivorOf(ctx, plan))
	if err != nil {
		return erasures, err
	}
	_, body, err := c.fetchFrom(ctx, plan.Survivor.Name, survivor.JoinPath("/cluster/recover/erasures"))
	if err != nil {
		return erasures, err
	}

	err = json.Unmarshal(body, &erasures)
	return erasures, err
}

// RecoverLog returns the entries after an index in the log on a member's disk, for a recovery plan.
func (c *Client) RecoverLog(ctx context.Context, member string, after uint64) (log api.RecoverLog, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	// If discovery has failed, the places have no names, and any of them may lead to the member.
	err = fmt.Errorf("the address of %s is unknown; add it with --endpoint", member)
	for _, place := range c.everyMember(ctx) {
		if place.Member != member && place.Member != "" {
			continue
		}

		log, err = c.recoverLogAt(ctx, place, member, after)
		if _, refused := errors.AsType[*ProblemError](err); err == nil || refused {
			break
		}
	}
	return log, err
}

func (c *Client) recoverLogAt(ctx context.Context, place Place, member string, after uint64) (api.RecoverLog, error) {
	endpoint, err := c.lastRoute(ctx, place)
	if err != nil {
		return api.RecoverLog{}, err
	}

	target := endpoint.JoinPath("/cluster/recover/log")
	target.RawQuery = "after_index=" + strconv.FormatUint(after, 10)
	_, body, err := c.fetchFrom(ctx, member, target)
	if err != nil {
		return api.RecoverLog{}, err
	}

	var log api.RecoverLog
	err = json.Unmarshal(body, &log)
	return log, err
}

// Recover sends a plan to its survivor only, directly or through another member. Errors: *ProblemError, *UnreachableError,
// and *LostError, after which the plan may be sent again to get its outcome.
func (c *Client) Recover(ctx context.Context, plan api.RecoverPlan) (api.RecoverAnswer, error) {
	var answer api.RecoverAnswer
	raw, err := json.Marshal(plan)
	if err != nil {
		return answer, fmt.Errorf("encode the plan: %w", err)
	}
	survivor, err := c.lastRoute(ctx, c.survivorOf(ctx, plan))
	if err != nil {
		return answer, err
	}
	r, err := c.roundTrip(ctx, http.MethodPost, survivor.JoinPath("/cluster/recover"), raw, nil)
	if err == nil {
		err = json.Unmarshal(r.body, &answer)
	}
	p, refused := errors.AsType[*ProblemError](err)
	switch {
	case refused && p.Member != plan.Survivor.Name && p.Problem.Effect == api.EffectUnknown: // the relay has lost the response
		return answer, &LostError{Endpoint: addressOf(survivor), Err: err}
	case err == nil, refused:
		return answer, err
	case r.sent:
		return answer, &LostError{Endpoint: addressOf(survivor), Err: cause(ctx, err)}
	}
	return answer, unreachable(plan.Survivor.Name, failure{address: addressOf(survivor), err: err})
}
