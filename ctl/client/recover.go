package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// RecoverViews asks every member that can be found how far its disk goes, and returns the responses. If there is
// none, the error is an *UnreachableError.
func (c *Client) RecoverViews(ctx context.Context) ([]api.RecoverView, error) {
	members, answers := getAll[api.RecoverView](ctx, c, "/cluster/recover")
	var views []api.RecoverView
	var silent []Attempt
	for i, a := range answers {
		if a.err != nil {
			silent = append(silent, classify(members[i], a.err, a.took))
			continue
		}
		views = append(views, a.value)
	}
	if len(views) == 0 {
		return nil, &UnreachableError{Tried: silent}
	}
	return views, nil
}

// Recover sends a plan to its survivor only, at the address in the plan. Errors: *ProblemError, *UnreachableError,
// and *LostError, after which the plan may be sent again to get its outcome.
func (c *Client) Recover(ctx context.Context, plan api.RecoverPlan) (api.RecoverAnswer, error) {
	var answer api.RecoverAnswer
	plan.ShardsFromLog, plan.ShardsToReset = nil, nil // members of earlier releases refuse fields that they do not know
	raw, err := json.Marshal(plan)
	if err != nil {
		return answer, fmt.Errorf("encode the plan: %w", err)
	}
	survivor := &url.URL{Scheme: c.endpoints[0].Scheme, Host: plan.Survivor.HTTPAddr}
	_, body, sent, err := c.once(ctx, http.MethodPost, survivor.JoinPath("/cluster/recover"), raw)
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	_, refused := errors.AsType[*ProblemError](err)
	switch {
	case err == nil, refused:
		return answer, err
	case sent:
		return answer, &LostError{Endpoint: survivor.String(), Err: cause(ctx, err)}
	}
	return answer, &UnreachableError{Tried: []Attempt{classify(survivor.String(), err, 0)}}
}
