package ops

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// ErrStopping refuses a verb, or is why one ended early: this member is stopping.
var ErrStopping = api.NewError(api.CodeNotReady, "the member is stopping")

// purpose is what an operation is for.
type purpose struct {
	verb string
	// id is the caller's; empty: a fresh one.
	id string
	// request identifies the request: another one under the same id is refused.
	request string
	// about names the member that it is about, or describes several; target is that member. "" and 0: none.
	about  string
	target ident.MemberID
	// keyName is the name of the API key that asked for it; "": there are no keys.
	keyName string
	// dry: nothing changes, so it is not stored.
	dry bool
}

// keepWait is how long an operation waits until its record is on disk: a hanging disk must not prevent a transfer of
// leadership, or the end of a fault.
const keepWait = time.Second

// operation is one requested verb. It runs on its own goroutine and does not end with its caller, which can ask for
// it again by its id.
type operation struct {
	purpose
	started time.Time // wall time

	progress atomic.Pointer[api.Progress] // of an operation that reports it; else nil

	done  chan struct{} // closed when others may know of the rest
	ended atomic.Bool   // the rest is set

	finished time.Time // zero: unknown, because the process ended first
	result   any       // a json.RawMessage, if an earlier process came to it
	err      error
	// interrupted: an earlier process of this member began it, and was ended before it knew more.
	interrupted bool
	// cut: this process stopped before the outcome was known.
	cut bool
}

func (op *operation) running() bool {
	select {
	case <-op.done:
		return false
	default:
		return true
	}
}

// operations are those that this member began, at most limit.
type operations struct {
	limit int
	now   func() time.Time
	store *store
	life  context.Context // of all of them
	end   context.CancelCauseFunc
	work  sync.WaitGroup

	mu struct {
		sync.Mutex
		all    []*operation // oldest first
		closed bool
	}
}

func newOperations(limit int, now func() time.Time, store *store) *operations {
	o := &operations{limit: limit, now: now, store: store}
	o.life, o.end = context.WithCancelCause(context.Background())
	return o
}

// close ends every operation that runs and waits for them.
func (o *operations) close() {
	o.mu.Lock()
	o.mu.closed = true
	o.mu.Unlock()
	o.end(ErrStopping)
	o.work.Wait()
}

// list returns those that are kept, oldest first.
func (o *operations) list() []*operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.mu.all)
}

func (o *operations) find(id string) *operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.findLocked(id)
}

func (o *operations) findLocked(id string) *operation {
	i := slices.IndexFunc(o.mu.all, func(op *operation) bool { return op.id == id })
	if i < 0 {
		return nil
	}
	return o.mu.all[i]
}

// replace puts known in the place of op, if that is still there, and keeps it.
func (o *operations) replace(op, known *operation) {
	o.mu.Lock()
	i := slices.Index(o.mu.all, op)
	counted := i >= 0 && !o.mu.closed
	if i >= 0 {
		o.mu.all[i] = known
	}
	if counted {
		o.work.Add(1)
	}
	o.mu.Unlock()
	if counted {
		defer o.work.Done()
		o.keep(known)
	}
}

var operationIDs = regexp.MustCompile(fmt.Sprintf(`^[A-Za-z0-9._-]{1,%d}$`, api.MaxOperationIDBytes))

// begin starts run for what is intended, or joins the operation that has this id already: it runs, or ran
// and may have changed something. One that failed without an effect is started again. An operation is on disk before it
// runs and before any response names it, so it survives a kill.
func (o *operations) begin(in purpose, run func(ctx context.Context, op *operation) (outcome, error)) (*operation, error) {
	op, joined, err := o.admit(in)
	if err != nil || joined {
		return op, err
	}
	o.keep(op)
	go func() { // counted in by admit
		defer o.work.Done()
		o.run(op, run)
	}()
	return op, nil
}

// admit makes the operation, or finds the one to join. One that it made is counted in: it ends with
// work.Done.
func (o *operations) admit(in purpose) (op *operation, joined bool, err error) {
	if in.id == "" {
		in.id = newOperationID()
	} else if !operationIDs.MatchString(in.id) {
		p := api.NewProblem(api.CodeBadRequest, fmt.Sprintf("operation id %.80q: expected 1 to %d letters, digits, dashes, dots and underscores", in.id, api.MaxOperationIDBytes))
		p.Field = "operation_id"
		return nil, false, p
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.closed {
		return nil, false, ErrStopping
	}
	if old := o.findLocked(in.id); old != nil {
		if old.verb != in.verb || old.request != in.request {
			return nil, false, api.NewProblem(api.CodeOperationReused,
				fmt.Sprintf("operation id %s already belongs to another request (%s): use a new id", in.id, old.verb))
		}
		if old.running() || old.err == nil || !changedNothing(old.err) {
			return old, true, nil
		}
		o.mu.all = slices.DeleteFunc(o.mu.all, func(op *operation) bool { return op == old })
	}
	if err := o.makeRoomLocked(); err != nil {
		return nil, false, err
	}
	op = &operation{purpose: in, started: o.now(), done: make(chan struct{})}
	o.mu.all = append(o.mu.all, op)
	o.work.Add(1)
	return op, false, nil
}

// run carries op out. Its outcome is on disk before any response contains it.
func (o *operations) run(op *operation, run func(ctx context.Context, op *operation) (outcome, error)) {
	defer close(op.done)
	out, err := run(o.life, op)
	op.result = out.result
	op.err = err
	op.finished = o.now()
	op.cut = o.life.Err() != nil && op.err != nil && !changedNothing(op.err)
	op.ended.Store(true)
	o.keep(op)
}

// keep writes down what is known, op among it, and waits for that, for keepWait at most.
// REQUIRES: op is counted in and has not ended, so that close waits for what is begun here.
func (o *operations) keep(op *operation) {
	if op.dry {
		return
	}
	kept := make(chan struct{})
	o.work.Go(func() {
		defer close(kept)
		o.store.save(o.list)
	})
	late := time.NewTimer(keepWait)
	defer late.Stop()
	select {
	case <-kept:
	case <-late.C:
	}
}

// makeRoomLocked forgets the oldest finished operation when the table is full.
func (o *operations) makeRoomLocked() error {
	if len(o.mu.all) < o.limit {
		return nil
	}
	i := slices.IndexFunc(o.mu.all, func(op *operation) bool { return !op.running() })
	if i < 0 {
		p := api.NewProblem(api.CodeOverloaded, fmt.Sprintf("%d operations are running on this member, and the limit is %d", len(o.mu.all), o.limit))
		p.RetryAfterMS = 1000
		return p.Exceeds(float64(len(o.mu.all)), float64(o.limit), "operations")
	}
	o.mu.all = slices.Delete(o.mu.all, i, i+1)
	return nil
}

// changedNothing reports whether err says for certain that the verb had no effect.
func changedNothing(err error) bool { return api.ProblemOf(err).Effect == api.EffectNone }

func newOperationID() string {
	var b [12]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// Operation returns the operation with this id that this member began, or a *api.NotFoundError.
func (o *Ops) Operation(id string) (api.Operation, error) {
	op := o.operations.find(id)
	if op == nil {
		return api.Operation{}, &api.NotFoundError{What: "operation", Name: id}
	}
	return o.describe(op)
}

// AskOperation is Operation, on whichever member ran it: where that is not this one, all others are asked
// at once, for the time that a fan-out may take. Errors: *api.NotFoundError; an *api.Problem where a member did not answer that
// may know.
func (o *Ops) AskOperation(ctx context.Context, id string) (api.Operation, error) {
	op, err := o.Operation(id)
	if _, unknown := errors.AsType[*api.NotFoundError](err); !unknown {
		return op, err
	}
	others := slices.DeleteFunc(slices.Clone(o.opts.Self.Known()), func(m membership.Member) bool { return m.Name == o.name })
	responses := make(chan api.Operation, len(others))
	ctx, found := context.WithCancel(ctx)
	defer found()
	errs := o.opts.Cluster.Each(ctx, others, func(ctx context.Context, _ int, m membership.Member) error {
		op, err := proxy.Ask[api.Operation](ctx, o.opts.Remote, m.GRPCAddr, proxy.Get("/cluster/ops/"+url.PathEscape(id)))
		if err == nil {
			responses <- op
			found() // no other member has it
		}
		return err
	})
	select {
	case op := <-responses:
		return op, nil
	default:
	}
	var silent []string
	for i, m := range others {
		if p, ok := errors.AsType[*api.Problem](errs[i]); !ok || p.Code != api.CodeNotFound {
			silent = append(silent, fmt.Sprintf("%s: %v", m.Name, errs[i]))
		}
	}
	if len(silent) > 0 {
		return api.Operation{}, api.NewProblem(api.CodeMemberUnreached, fmt.Sprintf("no member that responds has an operation %q; no response from: %s", id, strings.Join(silent, "; ")))
	}
	return api.Operation{}, err
}

// Operations returns what is known now of every operation that is kept, newest first.
func (o *Ops) Operations() ([]api.Operation, error) {
	kept := o.operations.list()
	out := make([]api.Operation, len(kept))
	for i, op := range slices.Backward(kept) {
		d, err := o.describe(op)
		if err != nil {
			return nil, err
		}
		out[len(kept)-1-i] = d
	}
	return out, nil
}

func (o *shared) describe(op *operation) (api.Operation, error) {
	out := api.Operation{Op: op.id, Verb: op.verb, State: api.OperationRunning, Member: o.name, Target: op.about, DryRun: op.dry, KeyName: op.keyName, StartedAt: op.started.UTC()}
	if op.running() {
		out.Progress = op.progress.Load()
		return out, nil
	}
	op = o.settle(op)
	if !op.finished.IsZero() {
		out.FinishedAt = new(op.finished.UTC())
	}
	if op.err == nil {
		result, err := json.Marshal(op.result)
		if err != nil {
			return api.Operation{}, fmt.Errorf("result of operation %s: %w", op.id, err)
		}
		out.State, out.Result = api.OperationDone, result
		return out, nil
	}
	out.Problem = api.ProblemOf(op.err)
	out.State = stateAfter(out.Problem)
	return out, nil
}

// begin starts an operation that the API key of ctx has asked for. The operation does not end with ctx.
func (o *shared) begin(ctx context.Context, in purpose, run func(ctx context.Context, op *operation) (outcome, error)) (*Started, error) {
	in.keyName = auth.KeyName(ctx)
	if old := o.operations.find(in.id); old != nil && !old.running() {
		o.settle(old)
	}
	op, err := o.operations.begin(in, func(ctx context.Context, op *operation) (outcome, error) {
		ctx = auth.WithKeyName(ctx, op.keyName)
		if op.dry {
			return run(ctx, op)
		}

		ended := o.record(ctx, journal.OperationStarted{Op: op.id, Verb: op.verb, Name: op.about})
		out, err := run(ctx, op)
		ended(out, err)
		return out, err
	})
	if err != nil {
		return nil, err
	}
	return &Started{shared: o, op: op}, nil
}

// Started is an operation under way.
type Started struct {
	shared *shared
	op     *operation
}

// ID is the id of the operation.
func (s *Started) ID() string { return s.op.id }

// Wait returns the result of the verb, or the cause of ctx; the operation then continues.
func (s *Started) Wait(ctx context.Context) (any, error) {
	select {
	case <-s.op.done:
		return s.op.result, s.op.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Describe returns what is known of the operation now.
func (s *Started) Describe() (api.Operation, error) { return s.shared.describe(s.op) }

// plainPurpose is the purpose of a request that names only what it is about.
func plainPurpose(verb, id, about string, dry bool) purpose {
	return purpose{verb: verb, id: id, request: fmt.Sprintf("%s dry_run=%t", about, dry), about: about, dry: dry}
}
