package apply

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/state"
)

// Delivery is the result of delivering a part of an outbox: what changed, or why nothing did.
type Delivery struct {
	Origin ident.Incarnation
	entity.Delivered
	// Refused is an error code of package command. Empty: the state now reflects Delivered.
	Refused string
	// Rejected lists the operations that were delivered, but whose records were not all applied, in ascending order.
	Rejected []Rejection
}

// Rejection describes an operation that was valid when its member acknowledged it, but no longer is.
type Rejection struct {
	Seq uint64
	// Code and Detail explain the first rejected record.
	Code, Detail string
}

// outboxes is the part of the replicated state that concerns the outboxes of members.
type outboxes struct {
	// delivered has an entry for each chain of which at least one operation was delivered.
	delivered map[ident.Incarnation]entity.Delivered
	forgotten entity.Forgotten
	// members has the incarnations of the present members.
	members map[ident.Incarnation]bool
}

func loadOutboxes(view *state.View, roster membership.Roster) (o outboxes, err error) {
	o.members = incarnations(roster)
	if record, ok, err := view.Get(entity.ForgottenKey()); err != nil {
		return o, err
	} else if ok {
		if o.forgotten, err = entity.DecodeForgotten(record); err != nil {
			return o, err
		}
	}
	o.delivered, err = Delivered(view)
	return o, err
}

// Delivered returns how far each chain of outbox operations was delivered, by the chain's origin.
func Delivered(view *state.View) (map[ident.Incarnation]entity.Delivered, error) {
	all := map[ident.Incarnation]entity.Delivered{}
	lower, upper := entity.DeliveredBounds()
	err := view.Scan(lower, upper, func(key, value []byte) error {
		origin, err := entity.ParseDeliveredKey(key)
		if err == nil {
			all[origin], err = entity.DecodeDelivered(value)
		}
		return err
	})
	return all, err
}

func incarnations(r membership.Roster) map[ident.Incarnation]bool {
	all := make(map[ident.Incarnation]bool, len(r.Members))
	for _, m := range r.Members {
		all[m.Incarnation] = true
	}
	return all
}

// setOwners updates the set of members, and marks the chains whose owner has left it or is back in it.
func (t *txn) setOwners(r membership.Roster) {
	o := &t.m.outboxes
	o.members = incarnations(r)
	for _, origin := range sorted(o.delivered) {
		d := o.delivered[origin]
		switch member := o.members[d.Owner]; {
		case member && d.Gone != 0:
			d.Gone = 0
		case !member && d.Gone == 0:
			d.Gone = t.pos.Stamp
		default:
			continue
		}
		t.setDelivered(origin, d)
	}
}

func sorted[V any](chains map[ident.Incarnation]V) []ident.Incarnation {
	return slices.SortedFunc(maps.Keys(chains), func(a, b ident.Incarnation) int { return bytes.Compare(a[:], b[:]) })
}

func (t *txn) setDelivered(origin ident.Incarnation, d entity.Delivered) {
	t.m.outboxes.delivered[origin] = d
	t.delivered.set(origin, &d)
}

// outbox applies the operations of a delivery that were not delivered before.
func (w *writer) outbox(o command.Outbox) (done, error) {
	was := w.m.outboxes.delivered[o.Origin]
	ops, hash, refused := w.undelivered(was, o)
	w.count(command.OpChanges(o.Ops[:len(o.Ops)-len(ops)]), false) // refused, or delivered before
	if refused != nil {
		w.deliveries = append(w.deliveries, Delivery{Origin: o.Origin, Delivered: was, Refused: refused.Code})
		return done{refused: refused}, nil
	}
	if len(ops) == 0 {
		w.deliveries = append(w.deliveries, Delivery{Origin: o.Origin, Delivered: was})
		return done{}, nil
	}
	first := o.Last() - uint64(len(ops)) + 1
	var rejected []Rejection
	for i, op := range ops {
		seq := first + uint64(i)
		outcome, err := w.operation(o.Origin, seq, op)
		if err != nil {
			return done{}, fmt.Errorf("operation %d of outbox %s: %w", seq, o.Origin, err)
		}
		if refusal := firstRefusal(outcome); refusal != nil {
			rejected = append(rejected, Rejection{Seq: seq, Code: refusal.Code, Detail: refusal.Detail})
		}
	}
	now := entity.Delivered{Seq: o.Last(), Hash: hash, Owner: o.Owner, Gone: was.Gone}

	// A removed member may have accepted operations long after its removal. The retention starts again with each delivery,
	// so that they have all expired by the time that the record is deleted.
	startsRetention := now.Gone == 0 || w.m.features.Has(ident.CapResend)
	if startsRetention && !w.m.outboxes.members[o.Owner] {
		now.Gone = w.stamp
	}
	w.setDelivered(o.Origin, now)
	w.deliveries = append(w.deliveries, Delivery{Origin: o.Origin, Delivered: now, Rejected: rejected})
	return done{}, nil
}

// firstRefusal returns why a write or its first rejected record was not applied, or nil if all of it was.
func firstRefusal(outcome command.Outcome) *command.Refusal {
	if outcome.Denied == nil && len(outcome.Refused) > 0 {
		return &outcome.Refused[0]
	}
	return outcome.Denied
}

// SkipsOutboxGaps reports whether a log with the given history and active capabilities accepts operations whose
// predecessors it lacks. An outbox only drops operations that were committed, so after a recovery a gap consists of
// lost entries, and waiting would never fill it.
func SkipsOutboxGaps(h ident.History, active ident.Capabilities) bool {
	return h.Epoch > 0 && active.Has(ident.CapResend)
}

// hasExpired reports whether run may have been delivered already, although the state no longer has a record of it.
func (o *outboxes) hasExpired(run command.Outbox) bool {
	isUnknown := o.delivered[run.Origin].Seq == 0 && !o.members[run.Owner]
	return isUnknown && run.Ops[0].Stamp < o.forgotten.Before
}

// ExpiredChains returns the origins of the runs that the log would reject with command.CodeOutboxExpired.
func ExpiredChains(view *state.View, runs []command.Outbox) ([]ident.Incarnation, error) {
	roster, err := Roster(view)
	if err != nil {
		return nil, err
	}
	known, err := loadOutboxes(view, roster)
	if err != nil {
		return nil, err
	}

	var expired []ident.Incarnation
	for _, run := range runs {
		if known.hasExpired(run) && !slices.Contains(expired, run.Origin) {
			expired = append(expired, run.Origin)
		}
	}
	return expired, nil
}

// undelivered returns the operations of o that follow those already delivered, and the hash of the last one.
func (w *writer) undelivered(was entity.Delivered, o command.Outbox) (ops []command.Op, hash [16]byte, refused *command.Refusal) {
	no := func(code, format string, args ...any) ([]command.Op, [16]byte, *command.Refusal) {
		return nil, hash, &command.Refusal{Code: code, Detail: fmt.Sprintf("outbox %s: ", o.Origin) + fmt.Sprintf(format, args...)}
	}
	hasGap := o.First > was.Seq+1
	switch {
	case hasGap && !SkipsOutboxGaps(w.m.history, w.m.features):
		return no(command.CodeOutboxGap, "operations from %d on, delivered up to %d", o.First, was.Seq)
	case w.m.outboxes.hasExpired(o):
		return no(command.CodeOutboxExpired, "its member was removed, and what was delivered before %s is not known any more", w.m.outboxes.forgotten.Before)
	case o.Last() < was.Seq:
		return nil, hash, nil // cannot be compared: the hash at that operation is not stored
	case hasGap:
		was = entity.Delivered{Seq: o.First - 1, Hash: o.Before}
	}
	hash = o.Before
	chain := func(ops []command.Op, from uint64) {
		for i, op := range ops {
			hash = command.Chain(hash, o.Origin, from+uint64(i), op)
		}
	}
	before := was.Seq + 1 - o.First // how many of them were already delivered
	if chain(o.Ops[:before], o.First); hash != was.Hash {
		return no(command.CodeOutboxForked, "operations %d to %d do not continue the %d that were delivered", o.First, o.Last(), was.Seq)
	}
	chain(o.Ops[before:], was.Seq+1)
	return o.Ops[before:], hash, nil
}

// operation applies one operation as if the member that took it had been the leader at that time. Its times
// are limited to the stamp of the entry that delivers it, in case that member's clock was ahead.
func (w *writer) operation(origin ident.Incarnation, seq uint64, op command.Op) (command.Outcome, error) {
	own := writer{txn: w.txn, id: w.id, stamp: min(op.Stamp, w.stamp), latest: w.stamp, origin: origin, seq: entity.OperationSeq(seq)}
	records := command.MakeRecords(op.Write)
	if key, ok := records.WriteKey(); ok {
		return own.keyedWrite(key, records)
	}
	return own.write(records)
}

// forget deletes the records of chains whose owner was removed before the given time.
func (w *writer) forget(f command.OutboxForget) (done, error) {
	o := &w.m.outboxes
	if f.Before <= o.forgotten.Before {
		return done{}, nil
	}
	o.forgotten.Before = f.Before
	w.forgot = true
	for _, origin := range sorted(o.delivered) {
		if d := o.delivered[origin]; d.Gone != 0 && d.Gone < f.Before {
			delete(o.delivered, origin)
			w.delivered.set(origin, nil)
		}
	}
	return done{}, nil
}

// commitOutboxes writes the changed records about outboxes.
func (t *txn) commitOutboxes() error {
	for _, p := range t.delivered.pairs {
		t.key = entity.AppendDeliveredKey(t.key[:0], p.key)
		was, err := t.stored(t.key)
		if err != nil {
			return err
		}
		if p.value == nil {
			t.delete(t.key, was)
			continue
		}
		t.value = p.value.Append(t.value[:0])
		t.put(t.key, t.value, was)
	}
	if !t.forgot {
		return nil
	}
	return t.putOver(entity.ForgottenKey(), t.m.outboxes.forgotten.Encode())
}
