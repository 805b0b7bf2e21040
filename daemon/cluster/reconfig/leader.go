package reconfig

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// leader carries out the requests and the duties of the leader: it proposes one record at a time and follows it until
// its change is settled.
type leader struct {
	opts      *Options
	requests  *requests
	approved  *approvals
	observer  *observer
	removals  *removals
	refused   prometheus.Counter
	confirmed func(membership.View, ...ident.MemberID) membership.View
	shards    shards

	term     uint64 // that this member leads; 0: none
	led      time.Time
	proposed *proposal  // nil: no record is in progress
	settling []*Request // applied, and not settled
	// handing is when the last transfer of the leadership for a request began; zero: none did in this term.
	handing time.Time
}

// proposal is a record that was proposed.
type proposal struct {
	change  *replica.Change
	record  membership.Record
	request *Request // nil: it was a duty
	began   time.Time
	index   uint64
	applied bool // at index; the configuration that it makes is not in force yet
}

// String describes the record for messages.
func (p *proposal) String() string {
	return fmt.Sprintf("%s, roster %d", p.record.Does, p.record.Roster.Version)
}

// outcome delivers once the outcome of the proposed record is known; nil: there is none, or it is known.
func (l *leader) outcome() <-chan struct{} {
	if l.proposed == nil || l.proposed.applied {
		return nil
	}
	return l.proposed.change.Done()
}

// reconcile does what can be done now. REQUIRES: this member leads.
func (l *leader) reconcile(o *lifecycle.Opening, s replica.Status) {
	if s.Term != l.term {
		l.abort(&command.UnknownOutcomeError{Cause: notLeader(s)}, nil) // what waits may have been asked of this very leader
		l.term, l.led = s.Term, l.opts.Now()
	}
	if done := l.outcome(); done != nil {
		select {
		case <-done:
			l.take()
		default:
		}
	}
	v, placement, ok := l.observer.look(o, s, l.led)
	if !ok {
		return // the roster of an entry is applied, but its configuration is not in force yet
	}
	l.shards.follow(placement, o.Store.Position().Applied.Index)
	l.shards.first = o.FirstReplayable(o.Log.FirstIndex())
	if p := l.proposed; p != nil && (!p.applied || s.ConfAsOf < p.index) {
		if v.Now.Sub(p.began) > l.opts.Patience {
			finishAll(l.requests.take(func(x *Request) bool { return !x.patient }), &membership.ChangeInProgressError{Waits: "waits to be committed: " + p.String()})
		}
		return
	}
	l.proposed = nil
	if v.Busy() == nil {
		for _, x := range l.settling {
			l.complete(x, v, true)
		}
		l.settling = nil
	}
	l.removals.notify(v, l.led)
	if s.ConfAsOf >= s.OwnFirst && s.Transferee == 0 {
		l.next(o, v)
	}
}

// abort ends everything that was in progress when this member lost its leadership. proposed is the error for what was
// proposed; waiting that for requests that were not, and nil lets those wait on.
func (l *leader) abort(proposed, waiting error) {
	if l.proposed != nil && l.proposed.request != nil {
		l.proposed.request.finish(proposed)
	}
	finishAll(l.settling, proposed)
	l.term, l.proposed, l.settling, l.handing = 0, nil, nil, time.Time{}
	clear(l.shards.leaving)
	l.observer.forget()
	l.approved.clear()
	if waiting != nil {
		finishAll(l.requests.take(func(*Request) bool { return true }), waiting)
	}
}

// take takes the outcome of the proposed record. REQUIRES: outcome has delivered.
func (l *leader) take() {
	p, log := l.proposed, l.opts.Logger
	id, err := p.change.Result()
	refused, isRefused := errors.AsType[*replica.ChangeRefusedError](err)
	_, overloaded := errors.AsType[*command.OverloadedError](err)
	switch {
	case err == nil:
		p.index, p.applied = id.Index, true
		if p.request != nil && p.record.Prepares {
			l.requests.again(p.request)
		} else if p.request != nil {
			p.request.change.Index = id.Index
			p.request.change.Changed = true
			l.settling = append(l.settling, p.request)
			l.approved.withdraw(p.request.change.Member.Name)
		}
		if p.record.Features != 0 {
			l.opts.Journal.Add(journal.FeatureActivated{Capabilities: p.record.Features.Names(), Index: id.Index})
		}
		log.Info("roster changed", slog.String("reason", p.record.Does), slog.Uint64("version", p.record.Roster.Version), slog.Uint64("index", id.Index))
		return
	case isRefused: // committed, but it did not follow the roster in force: build it again
		l.refused.Inc()
		log.Warn("roster refused", slog.String("reason", p.record.Does), slog.Any("err", refused))
	case overloaded, errors.Is(err, replica.ErrChangeInProgress): // not proposed: later
		log.Debug("roster not proposed", slog.String("reason", p.record.Does), slog.Any("err", err))
	default:
		l.proposed = nil
		if p.request != nil {
			p.request.finish(err)
		}
		return
	}
	l.proposed = nil
	if p.request != nil {
		l.requests.again(p.request)
	}
}

// complete ends a request that did what it should.
func (l *leader) complete(x *Request, v membership.View, settled bool) {
	roster := v.Roster.AsSaid(v.Seen)
	x.change.Roster, x.change.Settled = roster, settled
	if now, ok := roster.Member(x.change.Member.ID); ok {
		x.change.Member = now
	}
	self, _ := roster.Member(v.Self)
	x.admit = Admission{
		ID: x.change.Member.ID, Cluster: l.opts.Self().Cluster, Role: x.change.Member.Role,
		Term: l.term, Index: x.change.Index, Roster: roster, Leader: self,
	}
	x.finish(nil)
}

// next proposes the next record. Requests come before the duties of the leader.
func (l *leader) next(o *lifecycle.Opening, v membership.View) {
	for l.proposed == nil {
		x, record := l.nextRequest(o, v)
		if l.handsOver(v) {
			return
		}
		if x == nil {
			if record = v.Duty(); record.Conf != nil { // it counts live members
				record = l.confirmed(v).Duty()
			}
			if record.Empty() {
				record = l.shards.next(v)
			}
			if record.Empty() {
				l.handOverToPromote(o, v)
				return
			}
		}
		if !l.propose(o, v, x, record) {
			return
		}
	}
}

// nextRequest returns the first request that has a record to append now. Requests without one are completed, or keep
// waiting.
func (l *leader) nextRequest(o *lifecycle.Opening, v membership.View) (*Request, membership.Record) {
	for _, x := range l.requests.all() {
		if l.handsOver(v) { // The requests go to the next leader.
			break
		}
		record, stays, err := l.decide(o, v, x)
		switch {
		case stays, !l.requests.drop(x): // it waits, or its caller has given up
		case err != nil:
			x.finish(err)
		case record.Empty():
			l.complete(x, v, v.Busy() == nil)
		default:
			return x, record
		}
	}
	return nil, membership.Record{}
}

// decide builds the record of a request. stays: the request has to wait.
func (l *leader) decide(o *lifecycle.Opening, v membership.View, x *Request) (record membership.Record, stays bool, err error) {
	x.change = Change{}
	record, err = x.decide(v, &x.change)
	_, busy := errors.AsType[*membership.ChangeInProgressError](err)
	_, moving := errors.AsType[*ShardsMovingError](err)
	switch {
	case moving && v.Now.Before(x.until):
		return membership.Record{}, true, nil
	case err != nil && missesMembers(x.change.Checks) && (isNew(v) || l.isMoving(o)):
		return membership.Record{}, true, nil
	case errors.Is(err, errMustHandOver):
		return membership.Record{}, l.handOver(o, x, v), ErrHandOver
	case busy && (x.patient || v.Now.Sub(x.asked) < l.opts.Patience):
		return membership.Record{}, true, nil
	case errors.Is(err, errDryRun), errors.Is(err, errNothingToSettle):
		return membership.Record{}, false, nil
	case err == nil && record.Empty() && v.Busy() != nil: // it is applied, but not settled
		return membership.Record{}, true, nil
	}
	return record, false, err
}

// handOverToPromote transfers the leadership when a learner is ready to replace this member.
func (l *leader) handOverToPromote(o *lifecycle.Opening, v membership.View) {
	for _, x := range v.Roster.Members {
		if x.Role != membership.RoleLearner || !v.HandOverFirst(x) {
			continue
		}
		if _, pending := v.Pending(x); pending {
			continue
		}
		if successors := l.opts.Successors(o.Replica.Status()); len(successors) > 0 {
			o.Replica.Transfer(successors[0], api.Succession{Reason: api.SuccessionRemoval})
			return
		}
	}
}

// propose proposes a record, for x if that is not nil, and reports whether that succeeded.
func (l *leader) propose(o *lifecycle.Opening, v membership.View, x *Request, record membership.Record) bool {
	var payload []byte
	conf := record.Conf
	switch {
	case record.Features != 0:
		payload = command.EncodeFeature(record.Features)
	case record.Placement != nil:
		payload = command.EncodePlacement(record.Placement)
	case conf == nil:
		payload = command.EncodeRoster(record.Roster)
	default:
		conf.Context = record.Roster.Encode()
	}
	c, err := o.Replica.BeginPropose(payload, conf)
	if err != nil {
		if x != nil {
			x.finish(err)
		}
		l.opts.Logger.Warn("roster not proposed", slog.String("reason", record.Does), slog.Any("err", err))
		return false
	}
	l.proposed = &proposal{change: c, record: record, request: x, began: v.Now}
	return true
}
