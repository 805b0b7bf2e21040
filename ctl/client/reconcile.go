package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

const pathReconcile = "/cluster/reconcile"

// Reconcile has the first member that responds exchange outboxes with the one that req names. That member cannot exchange
// with itself, so it is skipped. The failure of any other member is final, because the next one would exchange different
// writes. Errors as of Promote.
func (c *Client) Reconcile(ctx context.Context, req api.ReconcileRequest) (api.Reconciled, Source, error) {
	byNamed := func(p *ProblemError) bool { return p.Member == req.Region && p.Problem.Code == api.CodeBadRequest }
	final := func(p *ProblemError) bool { return !byNamed(p) && (p.Member != "" || p.isFinal()) }
	done, source, err := changeUntil[api.Reconciled](ctx, c, http.MethodPost, pathReconcile, req, req.OperationID, final)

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

// ReconcileAt has the member of p exchange outboxes with the one that req names. Errors as of Promote.
func (c *Client) ReconcileAt(ctx context.Context, p Place, req api.ReconcileRequest) (api.Reconciled, Source, error) {
	routes, err := c.routes(ctx, p)
	if err != nil {
		return api.Reconciled{}, Source{}, err
	}
	return change[api.Reconciled](ctx, c.at(routes...), pathReconcile, req, req.OperationID)
}
