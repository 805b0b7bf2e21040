package drains

import (
	"context"
	"errors"
	"slices"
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
	// waitLimit is how long a step waits for other operators, unless the run has its own limit.
	waitLimit = 5 * time.Minute
)

// Leases drains the members that one run of a runbook stops. Each drain is a lease, which is renewed while its step runs.
type Leases struct {
	client  *client.Client
	request api.DrainRequest
	limit   time.Duration
	warn    func(string)

	isUnavailable bool
}

// NewLeases returns the leases for a run. by and reason are shown to other operators, and limit is the run's --timeout, or 0.
func NewLeases(c *client.Client, by, reason string, limit time.Duration, warn func(string)) *Leases {
	if limit == 0 {
		limit = waitLimit
	}

	return &Leases{
		client: c, warn: warn,
		limit:   max(limit, leaseTime+renewEvery), // The rerun of a killed command must outwait its lease.
		request: api.DrainRequest{Holder: client.NewOperationID(), By: by, Reason: reason, DurationMS: leaseTime.Milliseconds()},
	}
}

// Overriding returns l, which now ignores other operators' drains if checks includes api.CheckDrained.
func (l *Leases) Overriding(checks []string) *Leases {
	if slices.Contains(checks, api.CheckDrained) {
		l.request.Override = []string{api.CheckDrained}
	}
	return l
}

// Drain implements runbooks.Run.Drain.
func (l *Leases) Drain(ctx context.Context, member string, see func(string)) (runbooks.Drain, error) {
	if l.isUnavailable {
		return runbooks.Drain{}, nil
	}

	req := l.request
	req.Name = member
	drain, err := Await(ctx, l.client, req, l.limit, see)
	if unrecorded, ok := errors.AsType[*UnrecordedError](err); ok {
		l.isUnavailable = true
		l.warn(unrecorded.Error())
		return runbooks.Drain{}, nil
	}
	if err != nil || drain == nil {
		return runbooks.Drain{}, err
	}

	req.BootEpoch = drain.BootEpoch
	renewing, stop := context.WithCancel(ctx)
	var renewals sync.WaitGroup
	renewals.Go(func() { l.renew(renewing, req) })

	release := func(passed bool) {
		stop()
		renewals.Wait()
		if !passed {
			l.shorten(ctx, req)
		}
	}
	return runbooks.Drain{BootEpoch: drain.BootEpoch, Release: release}, nil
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

// shorten lets a drain expire soon. If that fails, the lease runs out.
func (l *Leases) shorten(ctx context.Context, req api.DrainRequest) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()

	req.DurationMS = linger.Milliseconds()
	_, _ = Record(ctx, l.client, req)
}
