package ops

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/server/status"
)

// The verbs as operations are called.
const (
	opPromote   = "promote"
	opMembers   = "members " // and one of VerbPromote, VerbRemove, VerbReplace
	opPartition = "partition"
	opHeal      = "heal"
	opReseed    = "reseed"
	opClear     = "quarantine clear"
	opReset     = "shards reset"
	opReconcile = "reconcile"
)

// Memory stores the operations of this member across restarts. *datadir.Dir implements it.
type Memory interface {
	// Operations returns what was kept last; nil: nothing.
	Operations() ([]byte, error)
	KeepOperations(book []byte) error
}

// store writes operations to disk.
type store struct {
	memory Memory // nil: they are forgotten
	log    *slog.Logger

	mu sync.Mutex // held while the disk is written, so that an older book never replaces a newer one
}

// book is all operations that are kept, as JSON: fields are only added.
type book struct {
	Operations []entry `json:"operations"` // oldest first
}

// entry is one operation. Without FinishedAt it was running, or its end was not known.
type entry struct {
	ID         string          `json:"id"`
	Verb       string          `json:"verb"`
	Request    string          `json:"request"`
	About      string          `json:"about,omitempty"`
	Target     ident.MemberID  `json:"target,string,omitempty"`
	KeyName    string          `json:"key_name,omitempty"`
	StartedAt  time.Time       `json:"started_at"`
	FinishedAt *time.Time      `json:"finished_at,omitempty"`
	Result     json.RawMessage `json:"result,omitempty"`
	Problem    *api.Problem    `json:"problem,omitempty"`
}

// save stores the result of list. If the disk refuses it, operations are carried out all the same; only their record
// after the next start is lost.
func (s *store) save(list func() []*operation) {
	if s.memory == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var b book
	for _, op := range list() {
		if op.dry {
			continue
		}
		e, err := s.entry(op)
		if err != nil {
			s.log.Error("operation not stored", slog.String("op", op.id), slog.Any("err", err))
			continue
		}
		b.Operations = append(b.Operations, e)
	}
	text, err := json.Marshal(b)
	if err == nil {
		err = s.memory.KeepOperations(text)
	}
	if err != nil {
		s.log.Warn("operations not stored; they will be missing after a restart", slog.Any("err", err))
	}
}

func (s *store) entry(op *operation) (entry, error) {
	e := entry{ID: op.id, Verb: op.verb, Request: op.request, About: op.about, Target: op.target, KeyName: op.keyName, StartedAt: op.started.UTC()}
	if !op.ended.Load() || op.interrupted || op.cut {
		return e, nil
	}
	e.FinishedAt = new(op.finished.UTC())
	if op.err != nil {
		e.Problem = api.ProblemOf(op.err)
		return e, nil
	}
	var err error
	e.Result, err = json.Marshal(op.result)
	return e, err
}

// load returns what was written down, oldest first, at most limit. What cannot be read is no reason not to
// start.
func (s *store) load(limit int) []entry {
	if s.memory == nil {
		return nil
	}
	text, err := s.memory.Operations()
	var b book
	if err == nil && text != nil {
		err = json.Unmarshal(text, &b)
	}
	if err != nil {
		s.log.Warn("operations of earlier starts not read", slog.Any("err", err))
		return nil
	}
	return b.Operations[max(len(b.Operations)-limit, 0):]
}

// remember loads the operations of earlier processes of this member. Those that ended keep their outcome, a pending reseed
// continues, and the outcome of the others is determined when a client asks.
func (o *Ops) remember() {
	for _, e := range o.operations.store.load(o.operations.limit) {
		op := &operation{
			purpose: purpose{verb: e.Verb, id: e.ID, request: e.Request, about: e.About, target: e.Target, keyName: e.KeyName},
			started: e.StartedAt, done: make(chan struct{}),
		}
		o.operations.mu.all = append(o.operations.mu.all, op)
		switch {
		case e.FinishedAt == nil && op.verb == opReseed:
			o.operations.work.Go(func() { o.operations.run(op, o.resumeReseed) })
			continue
		case e.FinishedAt == nil:
			op.interrupted, op.err = true, op.cutShort(o.name)
		case e.Problem != nil:
			op.finished, op.err = *e.FinishedAt, e.Problem
		default:
			op.finished, op.result = *e.FinishedAt, e.Result
		}
		op.ended.Store(true)
		close(op.done)
	}
}

// cutShort returns the error of an operation whose process ended: its outcome is unknown.
func (op *operation) cutShort(name string) *api.Problem {
	p := api.NewProblem(api.CodeOutcomeUnknown, fmt.Sprintf("%s was restarted during %s", name, op.verb))
	switch op.verb {
	case opPromote:
		p.Try = "tidalctl status"
	case opPartition:
		p.Detail += "; faults that were applied end at their set time"
		p.Try = "tidalctl faults list"
	case opHeal:
		p.Try = "tidalctl faults list"
	case opReseed:
		p.Try = "tidalctl why " + op.about
	case opClear:
		p.Try = "tidalctl quarantine show " + op.about
	case opReset:
		p.Try = "tidalctl shards"
	case opReconcile:
		p.Try = "tidalctl reconcile " + op.about
	default:
		p.Try = "tidalctl members list"
	}
	return p
}

// findings are what is left of an operation that was cut short, in the state of this member.
type findings struct {
	roster     membership.Roster
	term       uint64
	leader     ident.MemberID // 0: no leader is known
	leaderName string
	applied    uint64
	// decided: whatever was proposed before this member's last start is applied here, or never will be.
	decided bool
}

// find looks at the state. The error is of a replica that cannot be read.
func (o *shared) find() (f findings, err error) {
	r, err := o.opts.Replica()
	if err != nil {
		return f, err
	}
	s := r.Status()
	view := r.View()
	defer closing.Into(&err, view)
	if f.roster, err = apply.Roster(view); err != nil {
		return f, err
	}
	applied := view.Position().Applied
	f.term, f.leader, f.applied = s.Term, s.Leader, applied.Index
	// Since its start this member has led no term that it led before. So what it proposed then is of a term
	// before this one, and comes before the first entry of this one in the log, or nowhere.
	f.decided = s.Leader != 0 && applied.Term == s.Term
	f.leaderName = status.NameOf(f.roster, s.Leader)
	return f, nil
}

// judge returns the outcome of an operation that was interrupted; settled is false while it cannot be known.
func (op *operation) judge(f findings) (result any, err error, settled bool) {
	lost := func(format string, args ...any) (any, error, bool) {
		return nil, api.NewProblem(api.CodeInterrupted, fmt.Sprintf("a restart interrupted %s: %s", op.verb, fmt.Sprintf(format, args...))), true
	}
	m, is := f.roster.Member(op.target)
	changed := func(verb, role string) (any, error, bool) {
		return api.MemberChanged{
			OK: true, Op: op.id, Verb: verb, Name: op.about, ID: op.target.String(), Role: role,
			Index: f.applied, Term: f.term, Settled: f.decided, Checks: []api.Check{},
		}, nil, true
	}
	switch {
	case op.target == 0:
	case op.verb == opMembers+VerbReplace:
		return lost("the permission to replace the member did not survive the restart")
	case op.verb == opMembers+VerbRemove && !is && f.roster.Removed(op.target):
		return changed(VerbRemove, api.RoleRemoved)
	case op.verb == opMembers+VerbRemove && is && f.decided:
		return lost("%s is still a member in term %d", op.about, f.term)
	case op.verb == opMembers+VerbPromote && is && m.Role == membership.RoleVoter:
		return changed(VerbPromote, api.RoleVoter)
	case op.verb == opMembers+VerbPromote && is && f.decided:
		return lost("%s is still a %s in term %d", op.about, m.Role, f.term)
	case op.verb == opMembers+VerbDemote && is && m.Role == membership.RoleNonVoter && m.HoldShards == strings.HasSuffix(op.request, holdsShards):
		return changed(VerbDemote, api.RoleNonVoter)
	case op.verb == opMembers+VerbDemote && is && f.decided:
		return lost("%s is unchanged, a %s, in term %d", op.about, m.Role, f.term)
	case op.verb == opPromote && f.leader == op.target:
		return api.Promoted{
			OK: true, Leader: &op.about, Term: f.term, Op: op.id, Checks: []api.Check{}, Acked: []string{}, Failed: []string{},
		}, nil, true
	case op.verb == opPromote && f.decided:
		p := api.NewProblem(api.CodeOtherLeader, fmt.Sprintf("a restart interrupted it; the leader is now %s, in term %d, not %s", f.leaderName, f.term, op.about))
		p.Leader = f.leaderName
		return nil, p, true
	}
	return nil, nil, false
}

// settle determines the outcome of an operation that an earlier process did not finish, and stores it. A later look
// might see the effect of later changes.
func (o *shared) settle(op *operation) *operation {
	if !op.interrupted {
		return op
	}
	f, err := o.find()
	if err != nil {
		return op // it stays unknown
	}
	result, err, settled := op.judge(f)
	if !settled {
		return op
	}
	known := &operation{purpose: op.purpose, started: op.started, done: op.done, finished: o.opts.Now(), result: result, err: err}
	known.ended.Store(true)
	o.operations.replace(op, known)
	return known
}

// resultOf reads the result of an operation that has ended, of this process or an earlier one.
func resultOf[T any](op *operation) (T, bool) {
	if text, earlier := op.result.(json.RawMessage); earlier {
		var v T
		return v, json.Unmarshal(text, &v) == nil
	}
	v, ok := op.result.(T)
	return v, ok
}
