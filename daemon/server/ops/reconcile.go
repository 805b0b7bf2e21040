package ops

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// PathExchange is where members exchange outboxes.
const PathExchange = "/internal/outbox"

// Outboxes exchanges what members have accepted without a leader.
type Outboxes struct{ *shared }

// Reconcile exchanges outboxes with another member, without a leader: afterwards both hold what either
// held. A member whose outbox has failed only sends. Reconcile returns the operation.
// Errors: *api.NotFoundError, *api.Problem, those of an operation's id.
func (o Outboxes) Reconcile(ctx context.Context, req api.ReconcileRequest) (*Started, error) {
	addr, self, err := o.opts.Self.Find(req.Region)
	if err != nil {
		return nil, err
	}
	if self {
		return nil, api.BadField("region", "%s is the member that received the request: choose another one", req.Region)
	}
	box, err := o.opts.Member.Outbox()
	if err != nil {
		return nil, err
	}
	in := plainPurpose(opReconcile, req.OperationID, req.Region, req.DryRun)
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		ctx, cancel := context.WithTimeoutCause(ctx, api.ReconcileTimeoutMS*time.Millisecond, ErrTimeout)
		defer cancel()
		return o.reconcile(ctx, box, addr, api.Reconciled{Op: op.id, Region: req.Region, DryRun: req.DryRun, Forked: []string{}})
	})
}

func (o Outboxes) reconcile(ctx context.Context, box *outbox.Box, addr string, out api.Reconciled) (outcome, error) {
	if err := o.opts.Cluster.Awake(ctx, out.Region, addr); err != nil {
		return outcome{}, err
	}

	// A failed outbox cannot store writes, but those in its memory are the ones most in need of a copy.
	var failure *api.Problem
	held := box.Snapshot()
	there, err := o.exchange(ctx, addr, out.DryRun, held, box.SnapshotLimit())
	if isOutboxFailure(err) {
		failure = cannotStore(out.Region, err)
		there, err = o.exchange(ctx, addr, out.DryRun, nil, box.SnapshotLimit())
		if isOutboxFailure(err) || err == nil && len(there.held) == 0 {
			return outcome{}, failure
		}
	}
	if err != nil {
		return outcome{}, err
	}

	here, took, err := o.Merge(there.held, out.DryRun)
	if isOutboxFailure(err) {
		hasSent := failure == nil && len(held) > 0
		failure = cannotStore(o.opts.Member.Status().Name, err)
		if !hasSent {
			return outcome{}, failure
		}
	} else if err != nil {
		return outcome{}, err
	}

	out.LocalElapsedMS, out.RemoteElapsedMS = api.CeilMS(took), api.CeilMS(there.took)
	out.LocalOpsApplied, out.RemoteOpsApplied = here.Ops, there.ops
	out.OpsApplied = here.Ops + there.ops
	for _, origin := range slices.Concat(here.Forked, there.forked) {
		if name := origin.String(); !slices.Contains(out.Forked, name) {
			out.Forked = append(out.Forked, name)
		}
	}
	agree := api.Check{
		Code: api.CheckAgree, OK: len(out.Forked) == 0, Measured: new(float64(len(out.Forked))), Threshold: new(float64(0)), Unit: "origins",
		Detail: fmt.Sprintf("%d origins have writes that contradict each other or have expired", len(out.Forked)),
	}
	out.Checks = []api.Check{agree}
	if failure != nil {
		out.Checks = append(out.Checks, api.Check{Code: string(failure.Code), OK: true, Warning: true, Detail: failure.Detail})
	}
	if out.OK = agree.OK; !out.DryRun {
		o.opts.Journal.AddFor(auth.KeyName(ctx), journal.Reconciled{Name: out.Region, Here: here.Ops, There: there.ops})
	}
	return outcome{result: out, unchanged: out.OpsApplied == 0}, nil
}

// isOutboxFailure reports whether err comes from a failed outbox, on this member or on another.
func isOutboxFailure(err error) bool {
	return err != nil && api.ProblemOf(err).Code == api.CodeOutboxFailed
}

// cannotStore returns the outbox failure err with its member's name, because the member that responds may be the healthy one.
func cannotStore(name string, err error) *api.Problem {
	return api.NewProblem(api.CodeOutboxFailed, name+" cannot store the other member's writes: "+api.ProblemOf(err).Detail)
}

// Held returns what this member holds, and how many bytes of it another one may send.
func (o Outboxes) Held() (held []command.Outbox, limit int64, err error) {
	box, err := o.opts.Member.Outbox()
	if err != nil {
		return nil, 0, err
	}
	return box.Snapshot(), box.SnapshotLimit(), nil
}

// Merge takes over what another member holds, and says how long that took. It leaves out the chains that have expired,
// which could never be delivered, and reports them as forked. Errors: those of (*outbox.Box).Merge, and of a read.
func (o Outboxes) Merge(held []command.Outbox, dry bool) (outbox.Merged, time.Duration, error) {
	box, err := o.opts.Member.Outbox()
	if err != nil {
		return outbox.Merged{}, 0, err
	}
	start := time.Now()
	expired, err := o.expiredChains(held)
	if err != nil {
		return outbox.Merged{}, 0, err
	}

	deliverable := slices.DeleteFunc(slices.Clone(held), func(run command.Outbox) bool { return slices.Contains(expired, run.Origin) })
	merged, err := box.Merge(deliverable, dry)
	merged.Forked = append(merged.Forked, expired...)
	return merged, time.Since(start), err
}

// expiredChains is apply.ExpiredChains for this member's state. It finds none while the replica is closed.
func (o Outboxes) expiredChains(runs []command.Outbox) ([]ident.Incarnation, error) {
	r, closed := o.opts.Replica()
	if closed != nil || len(runs) == 0 {
		return nil, nil
	}

	view := r.View()
	expired, err := apply.ExpiredChains(view, runs)
	return expired, errors.Join(err, view.Close())
}

// exchanged is the other side of an exchange of outboxes.
type exchanged struct {
	held   []command.Outbox
	took   time.Duration // to merge
	ops    int           // that were new there
	forked []ident.Incarnation
}

// exchange sends what this member holds to the member at addr, and returns what that one held before it merged it, at
// most limit bytes. Neither is ever complete in memory.
func (o *shared) exchange(ctx context.Context, addr string, dry bool, held []command.Outbox, limit int64) (out exchanged, err error) {
	there, err := o.opts.Remote.Open(ctx, addr, &proxy.Request{
		Method: http.MethodPost, URI: PathExchange + "?dry_run=" + strconv.FormatBool(dry), Header: http.Header{api.HeaderCluster: {o.opts.Self.Cluster().String()}},
	})
	if err != nil {
		return out, err
	}
	defer there.Close()
	// If the other member ends early, its response says why.
	if err := errors.Join(outbox.WriteSnapshot(there, held), there.CloseWrite()); err != nil {
		return out, err
	}
	a, err := there.Response(0)
	if err != nil {
		return out, err
	}
	if a.Status != http.StatusOK {
		if p, ok := a.Problem(); ok {
			return out, p
		}
		return out, &proxy.LostError{Addr: addr, Err: fmt.Errorf("HTTP %d", a.Status)}
	}
	in := bufio.NewReader(there)
	line, err := in.ReadSlice('\n')
	var merged api.Exchanged
	if err == nil {
		err = json.Unmarshal(bytes.TrimSpace(line), &merged)
	}
	if err == nil {
		out.held, err = outbox.ReadSnapshot(in, limit)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, in) // the end of the response says that it is complete
	}
	if err != nil {
		return out, &proxy.LostError{Addr: addr, Err: err}
	}
	out.took, out.ops = time.Duration(merged.ElapsedMS)*time.Millisecond, merged.OpsApplied
	for _, text := range merged.Forked {
		if origin, err := ident.ParseIncarnation(text); err == nil {
			out.forked = append(out.forked, origin)
		}
	}
	return out, nil
}
