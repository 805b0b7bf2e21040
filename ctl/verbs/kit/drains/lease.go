package drains

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

const (
	// leaseTime is how long a drain outlasts a tidalctl that was killed.
	leaseTime = 30 * time.Second
	// renewEvery leaves room for several renewals to fail during an election.
	renewEvery = 5 * time.Second
	// linger is how long a drain outlasts a step that failed or was interrupted. Its command may have begun a shutdown.
	linger = 5 * time.Second
	// endWithin limits the request that ends a drain, because the cluster may have no leader.
	endWithin = 2 * time.Second
	// waitLimit is how long a step waits for other operators, unless the run has its own limit.
	waitLimit = 5 * time.Minute
)

// Leases drains the members that one run of a runbook stops. Each drain is a lease, which is renewed while its step runs.
type Leases struct {
	client  *client.Client
	request api.DrainRequest
	limit   time.Duration
	warn    func(string)

	isChecked     bool
	isUnavailable bool
}

// NewLeases returns the leases for a run. by and reason are shown to other operators, and limit is the run's --timeout, or 0.
func NewLeases(c *client.Client, by, reason string, limit time.Duration, warn func(string)) *Leases {
	if limit == 0 {
		limit = waitLimit
	}

	// A reason may include the name of a drill file.
	reason = strings.ToValidUTF8(reason[:min(len(reason), api.MaxDrainText)], "")
	return &Leases{
		client: c, warn: warn,
		limit:   max(limit, leaseTime+renewEvery), // The rerun of a killed command must outwait its lease.
		request: api.DrainRequest{Holder: client.NewOperationID(), By: by, Reason: reason, DurationMS: leaseTime.Milliseconds()},
	}
}

// Checked returns l for a caller that has made its own safety checks, and so does not wait for a healthy cluster. The
// leader still refuses a drain that collides with another one, unless override includes api.CheckDrained.
func (l *Leases) Checked(override []string) *Leases {
	l.isChecked = true
	if slices.Contains(override, api.CheckDrained) {
		l.request.Override = []string{api.CheckDrained}
	}
	return l
}

// HeldBy returns l, which now uses the given holder unless that is empty.
func (l *Leases) HeldBy(holder string) *Leases {
	l.request.Holder = cmp.Or(holder, l.request.Holder)
	return l
}

// Reserve implements runbooks.Run.Reserve.
func (l *Leases) Reserve(ctx context.Context, member string) (release func(), _ error) {
	if l.isUnavailable {
		return func() {}, nil
	}

	req := l.request
	req.Name = member
	req.Override = []string{api.CheckDrained}
	drain, err := Record(ctx, l.client, req)
	if l.noteUnavailable(err) {
		return func() {}, nil
	}
	if err != nil || drain == nil {
		return func() {}, err
	}

	// The fault outlasts its step, and even an interrupt, until it has been undone.
	ctx = context.WithoutCancel(ctx)
	req.BootEpoch = drain.BootEpoch
	stop := l.keepRenewing(ctx, req)
	return func() {
		stop()
		l.end(ctx, req)
	}, nil
}

// noteUnavailable reports whether err means that drains cannot be recorded, and warns about that.
func (l *Leases) noteUnavailable(err error) bool {
	unrecorded, ok := errors.AsType[*UnrecordedError](err)
	if ok {
		l.isUnavailable = true
		l.warn(unrecorded.Error())
	}
	return ok
}

// Drain implements runbooks.Run.Drain.
func (l *Leases) Drain(ctx context.Context, member string, see func(string)) (runbooks.Drain, error) {
	if l.isUnavailable {
		return runbooks.Drain{}, nil
	}

	req := l.request
	req.Name = member
	drain, err := l.record(ctx, req, see)
	if l.noteUnavailable(err) {
		return runbooks.Drain{}, nil
	}
	if err != nil || drain == nil {
		return runbooks.Drain{}, err
	}

	req.BootEpoch = drain.BootEpoch
	stop := l.keepRenewing(ctx, req)
	release := func(passed bool) {
		stop()
		if !passed {
			l.shorten(ctx, req, linger)
		}
	}
	return runbooks.Drain{BootEpoch: drain.BootEpoch, Release: release}, nil
}

func (l *Leases) record(ctx context.Context, req api.DrainRequest, see func(string)) (*api.Drain, error) {
	if l.isChecked {
		return Record(ctx, l.client, req)
	}
	return Await(ctx, l.client, req, l.limit, see)
}

// keepRenewing renews a drain in the background. No renewal is under way once stop has returned.
func (l *Leases) keepRenewing(ctx context.Context, req api.DrainRequest) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var renewals sync.WaitGroup
	renewals.Go(func() { l.renew(ctx, req) })

	return func() {
		cancel()
		renewals.Wait()
	}
}

// renew extends a drain until ctx ends, or until the member has restarted and the leader has ended the drain.
func (l *Leases) renew(ctx context.Context, req api.DrainRequest) {
	for client.Sleep(ctx, renewEvery) == nil {
		drain, err := Record(ctx, l.client, req)
		if err == nil && drain == nil {
			return
		}

		// The member would wait for an idle connection until the end of its http.drain.
		l.client.CloseIdleConnections()
	}
}

// end ends a drain at once. A leader without ident.CapOwners rejects that request, so the drain is then left to expire.
func (l *Leases) end(ctx context.Context, req api.DrainRequest) {
	ending, cancel := context.WithTimeout(ctx, endWithin)
	defer cancel()

	if _, _, err := l.client.Undrain(ending, api.UndrainRequest{Name: req.Name, By: req.By, Holder: req.Holder}); err != nil {
		l.shorten(ctx, req, api.MinDrainMS*time.Millisecond)
	}
}

// shorten lets a drain expire after the given time. If that fails, the lease runs out.
func (l *Leases) shorten(ctx context.Context, req api.DrainRequest, after time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()

	req.DurationMS = after.Milliseconds()
	_, _ = Record(ctx, l.client, req)
}
