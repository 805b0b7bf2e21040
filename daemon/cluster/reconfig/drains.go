package reconfig

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// DrainOptions varies Drain.
type DrainOptions struct {
	Observed forecast.Picture // as in Plan
	Override []string         // as in Plan
	// Drain holds the texts to record. If its BootEpoch is set, the request only renews that drain.
	Drain membership.Drain
	For   time.Duration
}

// Drain records that a member is about to be stopped, unless that would do harm together with the other drains. Errors:
// *membership.UnknownMemberError, *membership.UnsafeError, *membership.CapabilityMissingError.
func (c *Coordinator) Drain(ctx context.Context, name string, o DrainOptions) (Change, error) {
	return c.do(ctx, func() (*Request, error) { return c.BeginDrain(name, o) })
}

// UndrainOptions varies Undrain.
type UndrainOptions struct {
	// Owner and Holder, if set, select the drains with that By and Holder.
	Owner, Holder string
	DryRun        bool
}

func (o UndrainOptions) spares(d membership.Drain) bool {
	return o.Owner != "" && d.By != o.Owner || o.Holder != "" && d.Holder != o.Holder
}

// Undrain ends drains of a member. It succeeds if there are none. Error: *membership.UnknownMemberError.
func (c *Coordinator) Undrain(ctx context.Context, name string, o UndrainOptions) (Change, error) {
	return c.do(ctx, func() (*Request, error) { return c.BeginUndrain(name, o) })
}

// BeginDrain begins a Drain.
func (c *Coordinator) BeginDrain(name string, o DrainOptions) (*Request, error) {
	return c.ask(&Request{decide: func(v membership.View, out *Change) (membership.Record, error) {
		who, ok := v.Roster.Named(name)
		if !ok {
			return membership.Record{}, &membership.UnknownMemberError{Name: name}
		}
		out.Member = who

		d := o.Drain
		d.Member = who.ID
		d.Until = v.Now.Add(o.For).UnixMilli()
		record := v.Renew(d)
		if d.BootEpoch == 0 {
			v = c.leader.shards.inform(v, o.Observed)
			out.Checks = v.Draining(d)
			if err := (Plan{Override: o.Override}).refusal("drain", name, v, out.Checks); err != nil {
				return membership.Record{}, err
			}
			record = v.Drain(d)
		}

		// If d was displaced, the member's longest drain stands for it.
		if all := record.Roster.DrainsOf(who.ID); len(all) > 0 {
			recorded, found := record.Roster.OwnDrain(d)
			if !found {
				recorded = all[0]
			}
			out.Drain = new(record.Roster.Describe(recorded))
		}
		return record, nil
	}})
}

// BeginUndrain begins an Undrain.
func (c *Coordinator) BeginUndrain(name string, o UndrainOptions) (*Request, error) {
	return c.ask(&Request{decide: func(v membership.View, out *Change) (membership.Record, error) {
		named := v.Roster.AllNamed(name)
		if len(named) == 0 {
			return membership.Record{}, &membership.UnknownMemberError{Name: name}
		}

		for _, who := range named {
			ended := slices.DeleteFunc(v.Roster.DrainsOf(who.ID), o.spares)
			if len(ended) == 0 {
				continue
			}

			out.Member = who
			out.Drain = new(v.Roster.Describe(ended[0]))
			if o.DryRun {
				return membership.Record{}, errDryRun
			}
			out.Ended = ended
			return v.Undrain(ended...), nil
		}
		return membership.Record{}, errNothingToSettle
	}})
}
