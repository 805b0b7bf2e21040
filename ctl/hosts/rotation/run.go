package rotation

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/tidaldb/tidal/ctl/base/filelock"
	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

const (
	lockFile     = ".rotation.lock"
	pollInterval = 250 * time.Millisecond
)

// Options configures Run. Cluster and Timeout are required.
type Options struct {
	Cluster Cluster
	// Timeout is how long each step waits for the members, which reload their files every five seconds.
	Timeout time.Duration
	// Install installs a member's bundle on its host. If it is nil, Run returns after writing new bundles,
	// for the operator to install.
	Install func(context.Context, Lag) error

	// ClientsReady confirms that the clients have done what Step.Clients requires. Without it, Run stops
	// before such a step.
	ClientsReady bool
	// Abandon rolls back to the old credential.
	Abandon bool
	// Revoking, if not nil, is called before revoking a secret that clients recently used. Returning an error
	// stops the run.
	Revoking func(context.Context, survey.Changes) error
	// Token, if not nil, returns the API key that Cluster is currently using.
	Token func() string

	// Waiting is called with the members that a step is waiting for, and Done once every member has completed
	// it. Both may be nil.
	Waiting func(Lags)
	Done    func(step int)
}

// Outcome indicates where a run stopped.
type Outcome string

// The outcomes of a successful Run.
const (
	Finished        Outcome = "finished"
	Abandoned       Outcome = "abandoned"        // the members have only the old credential again
	AwaitingBundles Outcome = "awaiting_bundles" // the operator must install the current step's bundles
	AwaitingClients Outcome = "awaiting_clients" // the clients must prepare for the next step
)

// TimeoutError reports the members that did not complete a step in time.
type TimeoutError struct{ Lags Lags }

func (e *TimeoutError) Error() string { return e.Lags.String() }

// Lock locks dir against other rotations and jobs until the result is closed. Callers that make changes must
// acquire it before Open.
func Lock(dir *setup.Dir) (io.Closer, error) {
	lock := filelock.New(dir.File(lockFile))
	locked, err := lock.TryLock()
	if err != nil {
		return nil, err
	}
	if !locked {
		return nil, &RefusedError{CodeBusy, "another tidalctl rotate is running in " + dir.Path}
	}
	return lock, nil
}

// Run executes steps until the rotation finishes or needs the operator. If the outcome is AwaitingBundles, it
// also returns the members whose bundles must be installed. After an error, a later run resumes where this
// one stopped. The caller must first call CheckStart, and either CheckContinue or CheckAbandon.
func (r *Rotation) Run(ctx context.Context, o Options) (Outcome, Lags, error) {
	if r.void {
		return Abandoned, nil, r.finish()
	}
	if err := r.start(ctx, o); err != nil {
		return "", nil, err
	}
	if err := r.publishRevocations(); err != nil {
		return "", nil, err
	}

	for {
		lags, err := r.runStep(ctx, o)
		if err != nil {
			return "", nil, err
		}
		if len(lags) > 0 {
			return AwaitingBundles, lags, nil
		}
		if o.Done != nil {
			o.Done(r.state.Step)
		}

		if r.atLastStep() && r.state.Abandoned {
			return Abandoned, nil, r.finish()
		}
		if r.atLastStep() {
			return Finished, nil, r.finish()
		}

		// The rotation stays at the finished step, so the next run checks it again: a member may join while the clients prepare.
		if r.needsClients(ctx, o) {
			return AwaitingClients, nil, nil
		}
		if revokes := r.state.Step+2 == len(r.Steps()); revokes {
			if err := r.checkRevocation(ctx, o); err != nil {
				return "", nil, err
			}
		}
		if err := r.advance(); err != nil {
			return "", nil, err
		}
	}
}

// start saves the initial state for this run, reversing the rotation first if o.Abandon is set.
func (r *Rotation) start(ctx context.Context, o Options) error {
	if o.Abandon {
		return r.turnBack(ctx, o, time.Now())
	}

	// A command that installs bundles is never just a status check, so if all members already have the last
	// certificates, issue new ones.
	if r.state.Kind == rotationplan.Certificates && r.state.Written && o.Install != nil && r.state.Certs == "" {
		lags, err := r.lagging(r.members, certificateDiffers)
		if err != nil {
			return err
		}
		_, err = r.tx.Authority()
		r.state.Written = len(lags) > 0 || err != nil
	}
	return r.begin()
}

// Attend records that the operator is deliberately resuming the rotation, which clears Forgotten.
func (r *Rotation) Attend() { r.state.Forgotten = false }

// needsClients reports whether the next step must wait until the operator confirms that the clients are ready.
func (r *Rotation) needsClients(ctx context.Context, o Options) bool {
	if o.ClientsReady || r.Steps()[r.state.Step+1].Clients == "" {
		return false
	}
	if r.state.Kind != rotationplan.PeerKey {
		return true
	}

	// Only an event hub's publishers have keys that are derived from the peer key.
	fleet, _, err := o.Cluster.FleetStatus(ctx, client.FleetQuery{Limit: 1})
	return err != nil || len(fleet.Rows) > 0
}

// runStep runs the current step, and returns the members that have not completed it.
func (r *Rotation) runStep(ctx context.Context, o Options) (Lags, error) {
	fresh := !r.state.Written
	if fresh {
		if err := r.write(time.Now()); err != nil {
			return nil, err
		}
	}

	// No connection works with an expired CA, so the first step has nothing to protect and cannot be
	// verified.
	if r.state.Kind == rotationplan.Authority && r.state.Expired && r.state.Step == 0 {
		return nil, nil
	}

	lags, err := r.Lagging(ctx, o.Cluster)
	switch {
	case err != nil || len(lags) == 0:
		return nil, err
	case o.Install != nil:
		if err := install(ctx, lags, o); err != nil {
			return nil, err
		}
	case fresh, len(r.others.deleted) > 0:
		return lags, nil
	}
	return nil, r.await(ctx, o)
}

// install installs the lagging members' bundles. It continues after a failure, so that one dead host does not
// block new certificates for the others.
func install(ctx context.Context, lags Lags, o Options) error {
	var errs []error
	for _, lag := range lags {
		if lag.Bundle == "" {
			continue
		}

		err := o.Install(ctx, lag)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", lag.Member, err))
		}
	}
	return inOneLine(errs)
}

// inOneLine is like errors.Join, but separates the messages with semicolons, because a line break would be printed
// as \n.
func inOneLine(errs []error) (all error) {
	for _, err := range errs {
		if all != nil {
			err = fmt.Errorf("%w; %w", all, err)
		}
		all = err
	}
	return all
}

// await waits until every member has completed the current step. It rereads the roster on each poll, so that
// new members count too.
func (r *Rotation) await(ctx context.Context, o Options) error {
	deadline := time.Now().Add(o.Timeout)
	for {
		lags, err := r.Lagging(ctx, o.Cluster)
		late := time.Now().After(deadline)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case client.Retryable(err) && !late:
		case err != nil || len(lags) == 0:
			return err
		case late:
			return &TimeoutError{lags}
		case o.Waiting != nil:
			o.Waiting(lags)
		}
		if err := client.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}
