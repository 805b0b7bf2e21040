package data

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// Taken is a write that this member accepted without a leader.
type Taken struct {
	ID       outbox.ID // zero: every record was refused
	Accepted int
	Refused  []command.Refusal // by Record, ascending
}

// Take takes a write of signals and hard negatives on this member alone: it is durable here, visible here
// at once, and delivered into the log when a leader is in reach. What this member's state knows to be
// wrong is refused, record by record. Errors: *FutureError, *space.FullError, those of
// (*outbox.Box).Take, and of a read.
func (d *Data) Take(data []byte) (Taken, error) {
	if facts := command.Inspect(data); facts.Latest != 0 {
		if err := d.checkTime(facts.Latest, facts.Record); err != nil {
			return Taken{}, err
		}
	}
	box, err := d.opts.Member.Outbox()
	if err != nil {
		return Taken{}, err
	}
	r, err := d.opts.Replica()
	if err != nil {
		return Taken{}, err
	}
	if check := d.opts.CheckFormed; check != nil {
		if err := check(); err != nil {
			return Taken{}, err
		}
	}
	if full := d.opts.Member.Status().Disk.Room().Full; full != nil {
		return Taken{}, full
	}
	w, err := command.DecodeWrite(data)
	if err != nil {
		return Taken{}, err
	}
	out := Taken{}
	view := r.View()
	after := view.Position().Stamp
	out.Refused, err = refusals(view, w)
	if err := errors.Join(err, view.Close()); err != nil {
		return Taken{}, err
	}
	if out.Accepted = len(w.Records) - len(out.Refused); out.Accepted == 0 {
		return out, nil
	}
	if len(out.Refused) > 0 {
		w.Records = without(w.Records, out.Refused)
		data = command.EncodeWrite(w)
	}
	out.ID, err = box.Take(data, after)
	return out, err
}

// refusals says what the log would refuse of w now.
func refusals(view *state.View, w command.Write) ([]command.Refusal, error) {
	known := map[string]*entity.Collection{} // nil: there is none
	var all []command.Refusal
	for n, r := range w.Records {
		if keyed, ok := r.(command.Keyed); ok {
			r = keyed.Record
		}
		name, typ := "", ""
		switch r := r.(type) {
		case command.Signal:
			name, typ = r.Collection, r.Type
		case command.HardNeg:
			name = r.Collection
		}
		c, ok := known[name]
		if !ok {
			found, err := query.Collection(view, name)
			if _, none := errors.AsType[*query.NoCollectionError](err); err != nil && !none {
				return nil, err
			} else if err == nil {
				c = &found
			}
			known[name] = c
		}
		if c == nil {
			all = append(all, command.Refusal{Record: n, Code: command.CodeUnknownCollection, Detail: fmt.Sprintf("this member has no collection %q", name)})
			continue
		}
		if c.Sharded {
			all = append(all, command.Refusal{Record: n, Code: command.CodeBadRequest, Detail: fmt.Sprintf("collection %q is sharded, and does not accept writes with ack=local", name)})
			continue
		}
		if _, ok := c.Type(typ); typ != "" && !ok {
			all = append(all, command.Refusal{Record: n, Code: command.CodeUnknownSignal, Detail: fmt.Sprintf("on this member, collection %q has no signal %q", name, typ)})
		}
	}
	return all, nil
}

func without(records []command.Record, refused []command.Refusal) []command.Record {
	var kept []command.Record
	for n, r := range records {
		if !slices.ContainsFunc(refused, func(f command.Refusal) bool { return f.Record == n }) {
			kept = append(kept, r)
		}
	}
	return kept
}

// waiting returns what is pending, to be read with a view that is opened after it. A linearizable read
// shows only what the log contains.
func (d *Data) waiting(read Read, of func(*outbox.Box) outbox.Pending) outbox.Pending {
	box, err := d.opts.Member.Outbox()
	if err != nil || read.Linearizable {
		return outbox.Pending{}
	}
	return of(box)
}
