package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

const pathReconcile = "/cluster/reconcile"

// Reconcile asks the first reachable member to exchange outboxes with req.Region. That member is skipped,
// since it cannot exchange with itself. An error from any other member is final, because the next one would
// exchange different writes. See [Client.Promote] for its errors.
func (c *Client) Reconcile(ctx context.Context, req api.ReconcileRequest) (api.Reconciled, Source, error) {
	byNamed := func(p *ProblemError) bool { return p.Member == req.Region && p.Problem.Code == api.CodeBadRequest }
	final := func(p *ProblemError) bool { return !byNamed(p) && (p.Member != "" || p.isFinal()) }
	done, source, err := changeUntil[api.Reconciled](ctx, c, http.MethodPost, pathReconcile, req, nil, req.OperationID, final)

	p, refused := errors.AsType[*ProblemError](err)
	if !refused || !byNamed(p) {
		return done, source, err
	}
	other := c.besides(ctx, req.Region)
	if other == nil {
		p.Problem = api.NewProblem(api.CodeMemberUnreached, "no member besides "+req.Region+" responds, and an exchange needs two")
		p.Problem.Effect = api.EffectNone
		return done, source, err
	}
	return change[api.Reconciled](ctx, other, pathReconcile, req, req.OperationID)
}

// ReconcileAt asks the member at p to exchange outboxes with req.Region. See [Client.Promote] for its errors.
func (c *Client) ReconcileAt(ctx context.Context, p Place, req api.ReconcileRequest) (api.Reconciled, Source, error) {
	routes, err := c.routes(ctx, p)
	if err != nil {
		return api.Reconciled{}, Source{}, err
	}
	return change[api.Reconciled](ctx, c.at(routes...), pathReconcile, req, req.OperationID)
}
