package ops

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/server/status"
)

const (
	// reseedPoll is how often a reseed is looked at, and verifyPoll whether members have reported.
	reseedPoll = 50 * time.Millisecond
	verifyPoll = 50 * time.Millisecond
)

// Repair replaces, verifies and recovers data.
type Repair struct{ *shared }

// Reseed replaces this member's data with that of another one, and reports the progress. It returns the
// operation. The reseed stays pending whatever the outcome of the operation is. Errors: *api.NotFoundError,
// *api.Problem, of an operation's id.
func (o Repair) Reseed(ctx context.Context, req api.ReseedRequest) (*Started, error) {
	if req.Shard != 0 {
		return o.reseedCopy(ctx, req)
	}
	var from ident.MemberID
	if req.From != "" {
		m, err := o.opts.Self.Named(req.From)
		if err != nil {
			return nil, err
		}
		from = m.ID
	}
	in := purpose{verb: opReseed, id: req.OperationID, request: fmt.Sprintf("%s from=%s dry_run=%t", req.Region, req.From, req.DryRun), about: req.Region, dry: req.DryRun}
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) { return o.reseed(ctx, req, from, op) })
}

func (o Repair) reseed(ctx context.Context, req api.ReseedRequest, from ident.MemberID, op *operation) (outcome, error) {
	out := api.Reseeded{Op: op.id, Region: req.Region, DryRun: req.DryRun}
	before, ok := o.dataStatus()
	if !ok {
		return outcome{}, member.ErrNotInitialized
	}

	// Both wait for a peer behind a bad link. One after the other, they would outlast a dry run's timeout.
	var checking sync.WaitGroup
	checking.Go(func() { out.Checks = o.reseedChecks(ctx, before, req.From) })
	result := forecast.Of(o.picture(ctx), forecast.Reseed(o.name))
	checking.Wait()

	if len(result.Now.Writers) > 0 { // Otherwise this member may be cut off, and would describe only its own side.
		out.Forecast = &result.Forecast
	}
	out.Checks = append(out.Checks, result.Checks()...)
	override := map[string]bool{api.CheckLinks: req.OverrideLinks, api.CheckLastCopy: req.OverrideLastCopy, api.CheckDrained: req.OverrideDrained}
	failed, isRefused := forecast.Blocker(out.Checks, overridden(override))
	switch {
	case req.DryRun:
		out.OK = !isRefused
		return outcome{result: out}, nil
	case isRefused:
		return outcome{}, reseedRefusal(req.Region, out.Checks, failed)
	}

	o.handOver(ctx, result.Successor, op.id)
	if err := o.opts.Member.Reseed(from); err != nil {
		return outcome{}, err
	}
	return o.watchReseed(ctx, op, out, before.Reseeds, time.Duration(req.StallTimeoutMS)*time.Millisecond)
}

// handOver transfers the leadership, if this member has it, to the successor that the forecast has named. If that fails, the reseed
// looks for a successor by itself, as it does when no operator has asked for it.
func (o Repair) handOver(ctx context.Context, successor, op string) {
	to, known := o.opts.Member.Roster().Named(successor)
	r, err := o.opts.Replica()
	if !known || err != nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, api.DefaultPromoteTimeoutMS*time.Millisecond)
	defer cancel()
	if _, err := r.TransferLeader(ctx, to.ID, api.Succession{Reason: api.SuccessionReseed, Op: op}); err != nil {
		o.opts.Logger.Warn("leadership not transferred", slog.Any("to", to.ID), slog.Any("err", err))
	}
}

// resumeReseed continues a reseed that an earlier process of this member began. If none is pending, it is unknown whether
// it ever was, or has been completed.
func (o Repair) resumeReseed(ctx context.Context, op *operation) (outcome, error) {
	for {
		if s, ok := o.dataStatus(); ok {
			if s.Reseed == nil && s.Reseeds == 0 {
				return outcome{}, op.cutShort(o.name)
			}
			return o.watchReseed(ctx, op, api.Reseeded{Op: op.id, Region: op.about, Checks: []api.Check{}}, 0, api.DefaultStallTimeoutMS*time.Millisecond)
		}
		if !beat.Sleep(ctx, reseedPoll) {
			return outcome{}, op.cutShort(o.name)
		}
	}
}

// watchReseed reports the progress of a pending reseed, and returns when the replica has been replaced
// since there were before of them, or when nothing has moved for stall.
func (o Repair) watchReseed(ctx context.Context, op *operation, out api.Reseeded, before uint64, stall time.Duration) (outcome, error) {
	var last api.Progress
	var moves movement
	for moved := time.Now(); ; {
		s, _ := o.dataStatus()
		if s.Reseeds > before && s.Reseed == nil && !s.Closed && s.Quarantine == nil {
			out.OK, out.Index, out.Bytes, out.TookMS = true, s.Replica.Applied, last.Total, api.CeilMS(o.opts.Now().Sub(op.started))
			return outcome{result: out}, nil
		}
		now := progress(s, last)
		if now.Total == 0 {
			now.Bytes, now.Total = last.Bytes, last.Total
		}
		if moves.advance(now) {
			moved = time.Now()
		}
		last = now
		op.progress.Store(&now)
		if time.Since(moved) >= stall {
			if now.Detail == "" && s.Reseed == nil {
				now.Detail = "no reseed is pending; see the log of " + o.name
			}
			detail := fmt.Sprintf("%s has been in phase %s for %s without progress", out.Region, now.Phase, stall)
			if now.Detail != "" {
				detail += ": " + now.Detail
			}
			p := api.NewProblem(api.CodeReseedStalled, detail)
			p.Try = "tidalctl status"
			return outcome{}, p
		}
		if !beat.Sleep(ctx, reseedPoll) {
			p := api.NewProblem(api.CodeOutcomeUnknown, fmt.Sprintf("the reseed of %s is still running: %v", out.Region, context.Cause(ctx)))
			p.Try = "tidalctl ops wait " + op.id
			return outcome{}, p
		}
	}
}

// mostRestarts is how often a reseed may fetch its data again, and still count as making progress.
const mostRestarts = 3

// movement tells the progress of a reseed from attempts that fail again and again.
type movement struct {
	step        int   // the furthest
	bytes, most int64 // the last, and the furthest
	restarts    int
}

// advance reports whether the reseed has come further. A new attempt begins with the first phase and with no bytes. Fetching them again
// may take long, so that counts for the first few times.
func (m *movement) advance(now api.Progress) bool {
	if now.Bytes < m.bytes {
		m.restarts++
	}

	moved := now.Step > m.step || now.Bytes > m.most || now.Bytes != m.bytes && m.restarts <= mostRestarts
	m.step, m.bytes, m.most = max(m.step, now.Step), now.Bytes, max(m.most, now.Bytes)
	return moved
}

// progress returns how far a reseed has come. last is the previous result, or zero.
func progress(s lifecycle.Status, last api.Progress) api.Progress {
	phases := lifecycle.ReseedPhases()
	p := api.Progress{Of: len(phases), Step: 1, Phase: string(phases[0])}
	if r := s.Reseed; r != nil {
		p.Detail = cmp.Or(r.Refused, r.Failure)
		if r.Phase != "" {
			p.Phase, p.Step = string(r.Phase), slices.Index(phases, r.Phase)+1
		}
	} else if last.Step > 0 {
		// The reseed stops being pending shortly before the replica is back in service.
		p.Phase, p.Step = last.Phase, last.Step
	}
	if i := s.Install; i != nil {
		x := status.InstallOf(*i)
		p.Bytes, p.Total, p.Rate, p.ETAMS = x.Bytes, x.Total, x.Rate, x.ETAMS
	}
	return p
}

// dataStatus is how this member's replica and its data are; false: it has none.
func (o Repair) dataStatus() (lifecycle.Status, bool) {
	if s := o.opts.Member.Status().Data; s != nil {
		return *s, true
	}
	return lifecycle.Status{}, false
}

// reseedChecks measures what a reseed of this member needs.
func (o Repair) reseedChecks(ctx context.Context, s lifecycle.Status, from string) []api.Check {
	heals := api.Check{Code: api.CheckHeals, OK: true, Detail: "the replica is not quarantined"}
	if q := s.Quarantine; q != nil {
		heals.OK = q.Cause.Conduct().Heals
		heals.Detail = fmt.Sprintf("a reseed ends a quarantine with the cause %s", q.Cause)
		if !heals.OK {
			heals.Detail = fmt.Sprintf("a reseed does not end a quarantine with the cause %s", q.Cause)
		}
	}
	disk := api.Check{Code: api.CheckDisk, OK: true, Detail: "its data directory is intact"}
	if o.opts.Disk != nil {
		if err := o.opts.Disk(); err != nil {
			disk.OK, disk.Detail = false, fmt.Sprintf("%v; the disk has lost the member's identity, which a reseed does not restore: stop tidald on %s, move its data directory away, and start it again", err, o.name)
		}
	}
	return []api.Check{heals, disk, sourceCheck(o.opts.Cluster.Reports(ctx), o.name, from)}
}

// sourceCheck checks that the member called self can fetch a snapshot, from the member called from unless that is empty.
func sourceCheck(reports []status.Report, self, from string) api.Check {
	leader := reportedLeader(reports)
	sources := slices.DeleteFunc(slices.Clone(reports), func(r status.Report) bool {
		isChosen := from == "" || r.Member.Name == from
		return r.Member.Name == self || !isChosen || !r.Sound()
	})

	check := api.Check{Code: api.CheckSource}
	switch {
	case len(sources) == 0 && from != "":
		check.Detail = from + " does not respond, or is quarantined"
	case len(sources) == 0:
		check.Detail = "no other member with intact data responds"
	case leader == "":
		check.Detail = "a reseed needs a leader, and no member that responds has one"
	default:
		// A reseed tries the leader first.
		i := max(0, slices.IndexFunc(sources, func(r status.Report) bool { return r.Member.ID == leader }))
		check.OK = true
		check.Detail = sources[i].Member.Name + " responds and has intact data"
	}
	return check
}

// reportedLeader returns the id of the leader with the highest term in reports, or "" if no member has a leader.
func reportedLeader(reports []status.Report) (id string) {
	var term uint64
	for _, r := range reports {
		if r.Local == nil {
			continue
		}
		for _, g := range r.Local.Groups {
			if g.Group == api.LogGroup && g.Leader != nil && g.Term > term {
				id, term = *g.Leader, g.Term
			}
		}
	}
	return id
}

func reseedRefusal(region string, checks []api.Check, c api.Check) *api.Problem {
	code, try := api.CodeNotHealed, "tidalctl quarantine show "+region
	switch c.Code {
	case api.CheckSource:
		code, try = api.CodeNoSource, "tidalctl status"
	case api.CheckLinks:
		code, try = api.CodeBadLinks, "tidalctl status"
	case api.CheckDrained:
		code, try = api.CodeDrained, "tidalctl status"
	case api.CheckLastCopy:
		code, try = api.CodeLastCopy, "tidalctl feeds list"
	case api.CheckDisk:
		try = "tidalctl members replace " + region
	}
	p := api.NewProblem(code, c.Detail)
	p.Checks, p.Try = checks, try
	return p
}

// Verify has the members compare their states and waits for what they report. It runs on the leader.
// Errors: *api.NotFoundError, those of a proposal, *api.Problem.
func (o Repair) Verify(ctx context.Context, req api.VerifyRequest) (api.Verified, error) {
	out := api.Verified{Trust: req.Trust, Members: []api.VerifiedRow{}}
	roster := o.opts.Member.Roster()
	var trusted ident.MemberID
	ended := func(outcome, error) {} // Without --trust, a check changes nothing.
	if req.Trust != "" {
		m, ok := roster.Named(req.Trust)
		if !ok {
			return out, &api.NotFoundError{What: "member", Name: req.Trust}
		}
		trusted = m.ID
		ended = o.record(ctx, journal.OperationStarted{Verb: "verify --trust", Name: m.Name})
	}
	ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(req.TimeoutMS)*time.Millisecond, ErrTimeout)
	defer cancel()
	index, err := o.opts.Member.Check(ctx, trusted)
	ended(outcome{}, err)
	if err != nil {
		return out, err
	}
	out.Index = index
	for all := false; !all; {
		out.Members, all = out.Members[:0], true
		for _, m := range roster.Members {
			v, ok := o.opts.Member.Verdict(m.ID)
			all = all && ok && settled(v, index)
			out.Members = append(out.Members, api.VerifiedRow{Name: m.Name, ID: m.ID.String(), Role: m.Role.String(), Digest: *status.DigestOf(v)}.At(index))
		}
		out.Shards = o.verifyShards(index)
		all = all && !slices.ContainsFunc(out.Shards, func(s api.VerifiedShard) bool { return s.State == integrity.Unverified })
		if !beat.Sleep(ctx, verifyPoll) {
			all = true // silent members stay unverified
		}
	}
	out.OK = true
	for _, r := range out.Members {
		out.OK = out.OK && r.State == integrity.Verified && r.VerifiedIndex != nil && *r.VerifiedIndex >= index
		out.Differs = out.Differs || r.State == integrity.Divergent || r.State == integrity.Unresolved
	}
	for _, s := range out.Shards {
		out.OK, out.Differs = out.OK && s.State == integrity.Verified, out.Differs || s.State == integrity.Divergent
	}
	return out, nil
}

// verifyShards returns what is known about the copies of shards at a check.
func (o Repair) verifyShards(index uint64) (all []api.VerifiedShard) {
	if o.opts.Copies == nil {
		return nil
	}
	for _, c := range o.opts.Copies.Compared(index) {
		s := api.VerifiedShard{Shard: c.Shard, State: integrity.Verified, Reported: c.Reported, Copies: c.Copies}
		switch {
		case c.Differs:
			s.State = integrity.Divergent
		case c.Reported < c.Copies:
			s.State = integrity.Unverified
		}
		all = append(all, s)
	}
	return all
}

// settled reports whether the result of a check at index is known for a state.
func settled(d integrity.Status, index uint64) bool {
	switch d.State {
	case integrity.Unverified:
		return false
	case integrity.Verified:
		return d.Verified >= index
	}
	return d.Index >= index
}

// ClearKept removes the old data that this member has kept from quarantines and restores.
func (o Repair) ClearKept(ctx context.Context, req api.ClearRequest) (*Started, error) {
	in := plainPurpose(opClear, req.OperationID, req.Region, req.DryRun)
	return o.begin(ctx, in, func(_ context.Context, op *operation) (outcome, error) {
		out := api.Cleared{OK: true, Op: op.id, Region: req.Region, DryRun: req.DryRun, Kept: []api.Kept{}, Checks: []api.Check{}}
		s, ok := o.dataStatus()
		if !ok {
			return outcome{}, member.ErrNotInitialized
		}
		kept := s.Kept
		if !req.DryRun {
			var err error
			if kept, err = o.opts.Member.ClearKept(); err != nil {
				return outcome{}, err
			}

			after, _ := o.dataStatus()
			out.Remaining = status.KeptOf(slices.DeleteFunc(slices.Clone(after.Kept), func(k datadir.Kept) bool { return k.Reason != api.KeptByRestore }))
			out.OK = len(out.Remaining) == 0
		}
		out.Kept = status.KeptOf(kept)
		for _, k := range out.Kept {
			out.Bytes += k.Bytes
		}
		return outcome{result: out, unchanged: len(kept) == 0}, nil
	})
}

// resetWithin is how long the reset of a shard may take.
const resetWithin = 20 * time.Second

// ResetShard lets a shard begin again with what the logs still have, from here, the leader. Errors: as of reconfig.Coordinator, and of an
// operation's id.
func (o Repair) ResetShard(ctx context.Context, req api.ShardResetRequest) (*Started, error) {
	in := plainPurpose(opReset, req.OperationID, fmt.Sprint(req.Shard), req.DryRun)
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		ctx, cancel := context.WithTimeoutCause(ctx, resetWithin, ErrTimeout)
		defer cancel()
		c, err := o.opts.Changes.ResetShard(ctx, req.Shard, req.DryRun)
		if err != nil {
			return outcome{}, err
		}
		if c.Index > 0 {
			o.awaitCopy(ctx, req.Shard, c.Index)
		}
		out := api.ShardReset{OK: true, DryRun: req.DryRun, Op: op.id, Shard: req.Shard, Index: c.Index, KeptAfter: c.KeptAfter}
		return outcome{result: out, unchanged: !c.Changed}, nil
	})
}
