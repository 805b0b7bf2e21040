package ops

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// A member that was cut off when it was removed, replaced or left out of a recovery may still have queued writes. It can no
// longer deliver them itself, so it copies them to a current member, and drops them once that member has seen them in the log.
// A member whose files were deleted does the same, because its queue lasts only as long as its process.

const (
	// handOverEvery is how often a member checks whether it has writes to hand over.
	handOverEvery = time.Second
	// maxHandOverPause limits the backoff between attempts, each of which may send the whole outbox.
	maxHandOverPause = 15 * time.Second
	// receiverTimeout is how long a possible receiver has to report its status.
	receiverTimeout = 3 * time.Second
)

// RunHandover hands over this member's queued writes whenever it can never deliver them itself, until ctx ends.
// others returns the members that it last knew.
func (o Outboxes) RunHandover(ctx context.Context, b beat.Beat, others func() []membership.Member) {
	pulse := b.Every(handOverEvery)
	defer pulse.Stop()

	pause := handOverEvery
	hasWarned := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
		}

		box, err := o.opts.Member.Outbox()
		if err != nil || len(box.Status().Spans) == 0 {
			continue
		}
		if s := o.opts.Member.Status(); !isFormerMember(s) && !hasLostFiles(s) {
			continue
		}

		err = o.handOverToAny(ctx, box, others())
		if err != nil && !hasWarned && ctx.Err() == nil {
			hasWarned = true
			o.opts.Logger.Warn("queued writes not handed over yet; keep this data directory", slog.Any("err", err))
		}

		if !beat.Sleep(ctx, pause) {
			return
		}
		pause = min(2*pause, maxHandOverPause)
	}
}

// isFormerMember reports whether the member with status s has learned that its cluster continues without it.
func isFormerMember(s member.Status) bool {
	isGivenUp := s.Data != nil && s.Data.Quarantine != nil && s.Data.Quarantine.Cause == lifecycle.CauseFormerHistory
	return s.Removed != nil || isGivenUp
}

// hasLostFiles reports whether the files of the member with status s were deleted while it ran.
func hasLostFiles(s member.Status) bool {
	return s.Data != nil && s.Data.Quarantine != nil && s.Data.Quarantine.IsLost
}

// canReceive reports whether the member with status other can deliver the queued writes of self.
//
// A member that still lists a former member may have been left out of the same recovery. Its state could then show writes as
// delivered that the cluster has lost.
func canReceive(other api.LocalStatus, self member.Status) bool {
	if other.ClusterID != self.Cluster.String() || other.Roster == nil {
		return false
	}

	hasLeader := len(other.Groups) > 0 && other.Groups[0].Leader != nil
	listsSelf := slices.ContainsFunc(other.Roster.Members, func(m api.Member) bool { return m.ID == self.ID.String() })
	isStillMember := hasLostFiles(self) && !isFormerMember(self)
	return hasLeader && (!listsSelf || isStillMember)
}

// handOverToAny hands over box to the first of the candidates that accepts it.
func (o Outboxes) handOverToAny(ctx context.Context, box *outbox.Box, candidates []membership.Member) error {
	failures := []error{errors.New("no member has accepted the outbox")}
	for _, m := range candidates {
		err := o.handOverTo(ctx, box, m.GRPCAddr)
		if err == nil {
			return nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", m.Name, err))
	}
	return errors.Join(failures...)
}

// handOverTo copies the operations in box to the member at addr, and drops those that are in that member's state.
func (o Outboxes) handOverTo(ctx context.Context, box *outbox.Box, addr string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, api.ReconcileTimeoutMS*time.Millisecond, ErrTimeout)
	defer cancel()

	name, err := o.checkReceiver(ctx, addr)
	if err != nil {
		return err
	}

	sent := box.Deliverable()
	merged, err := o.exchange(ctx, addr, false, sent, box.SnapshotLimit())
	if err != nil {
		return err
	}
	for _, origin := range merged.forked {
		box.Forked(origin, name+" has rejected it, because it conflicts with the log or is older than outbox.retention")
	}
	if merged.ops > 0 {
		o.opts.Journal.Add(journal.Reconciled{Name: name, There: merged.ops})
		return nil
	}

	// The first response shows the receiver's outbox before the merge, so it could lack operations that have just
	// arrived in another request.
	afterwards, err := o.exchange(ctx, addr, true, nil, box.SnapshotLimit())
	if err != nil {
		return err
	}
	box.HandedOver(sent, afterwards.held)
	return nil
}

// checkReceiver returns the name of the member at addr, or an error if it cannot deliver this member's writes.
func (o Outboxes) checkReceiver(ctx context.Context, addr string) (name string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, receiverTimeout, ErrTimeout)
	defer cancel()

	other, err := proxy.Ask[api.LocalStatus](ctx, o.opts.Remote, addr, proxy.Get("/cluster/status/local"))
	if err != nil {
		return "", err
	}
	if !canReceive(other, o.opts.Member.Status()) {
		return "", errors.New("it does not follow the current leader of this cluster")
	}
	return other.Name, nil
}
