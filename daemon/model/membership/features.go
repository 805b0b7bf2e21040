package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// CapabilityMissingError refuses a feature that some members do not support.
type CapabilityMissingError struct {
	Capabilities ident.Capabilities // the missing ones
	Members      []string           // the members without them, by id
	// Held says that every member has them, and that an upgrade which is not finalized holds them back.
	Held bool
}

func (e *CapabilityMissingError) Error() string {
	if e.Held {
		return fmt.Sprintf("capability %s is held back until the upgrade is finalized", e.Capabilities)
	}
	if len(e.Members) == 0 {
		return fmt.Sprintf("all members have capability %s, but the leader has not activated it yet; try again in a moment", e.Capabilities)
	}
	return fmt.Sprintf("capability %s is missing on %s", e.Capabilities, strings.Join(e.Members, ", "))
}

// Problem implements api.ClientError. The problem is retryable unless it needs an operator.
func (e *CapabilityMissingError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeCapabilityMissing, e.Error())
	if e.Held {
		p.Try = "tidalctl upgrade status"
	} else if len(e.Members) == 0 {
		p.Retryable, p.RetryAfterMS = true, retryAfterMS
	}
	return p
}

// Missing returns the error for a request that needs the features c, which are not among those that the log uses, active.
func (r Roster) Missing(c, active ident.Capabilities) *CapabilityMissingError {
	lacking := r.Lacking(c)
	held := len(lacking) == 0 && c&r.Held(active) != 0
	return &CapabilityMissingError{Capabilities: c, Members: lacking, Held: held}
}

// Held returns the capabilities that wait for the upgrade to be finalized, when the log uses active. One member that holds
// upgrades back is enough, also while it is down.
func (r Roster) Held(active ident.Capabilities) ident.Capabilities {
	if !slices.ContainsFunc(r.Members, func(m Member) bool { return m.Capabilities.Has(ident.CapHold) }) {
		return 0
	}
	return ident.Withheld(active)
}

// supports returns the capabilities that m has whenever it takes part. After all members were stopped to skip releases, the
// roster still lists what they supported before. A member that is down must not block anything for that reason, because it
// cannot return with a version that lacks ident.Required.
func (m Member) supports() ident.Capabilities { return m.Capabilities | ident.Required }

// Due returns the capabilities of eager that the leader activates next, when the log uses active: those that every member supports,
// and that are not held back. They include whatever is missing of ident.Baseline. Each capability is judged alone, so a member
// that lacks the newest one does not delay the others. Learners and non-voters that have never connected do not count.
func (r Roster) Due(eager, active ident.Capabilities) ident.Capabilities {
	due := eager &^ active &^ r.Held(active)
	for _, m := range r.Members {
		if !m.neverConnected() {
			due &= m.supports()
		}
	}
	return due
}

// Activate returns the record after which the log may use the features c, or an empty one if it already may. An
// unreachable member counts with the capabilities that it reported last. Error: *CapabilityMissingError.
func (v View) Activate(c ident.Capabilities) (Record, error) { return v.activate(c, false) }

// Finalize is Activate for the eager capabilities, even if they are held back. From then on none are.
func (v View) Finalize() (Record, error) { return v.activate(v.Eager, true) }

func (v View) activate(c ident.Capabilities, despiteHold bool) (Record, error) {
	missing := c &^ v.Activated
	if missing == 0 {
		return Record{}, nil
	}
	if err := v.Roster.Missing(missing, v.Activated); len(err.Members) > 0 || err.Held && !despiteHold {
		return Record{}, err
	}
	return Record{Features: missing, Does: "feature"}, nil
}

// Lacking returns the names of the members that would not understand an entry that needs want. It skips those in
// without, and learners and non-voters that have never connected.
func (r Roster) Lacking(want ident.Capabilities, without ...ident.MemberID) []string {
	var names []string
	for _, m := range r.Members {
		if !m.supports().Has(want) && !m.neverConnected() && !slices.Contains(without, m.ID) {
			names = append(names, m.Name)
		}
	}
	return names
}
