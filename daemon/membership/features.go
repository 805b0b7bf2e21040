package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
)

// CapabilityMissingError refuses a feature that some members do not support.
type CapabilityMissingError struct {
	Capabilities ident.Capabilities // the missing ones
	Members      []string           // the members without them, by id; also those that have not reported any
	// Unreported says that none of Members has reported its capabilities yet, so they may have them all.
	Unreported bool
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
	if e.Unreported {
		return fmt.Sprintf("it is not known yet whether capability %s is supported on %s; try again in a moment", e.Capabilities, strings.Join(e.Members, ", "))
	}
	return fmt.Sprintf("capability %s is missing on %s", e.Capabilities, strings.Join(e.Members, ", "))
}

// Problem implements api.ClientError. The problem is retryable unless it needs an operator.
func (e *CapabilityMissingError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeCapabilityMissing, e.Error())
	if e.Held {
		p.Try = "tidalctl upgrade status"
	} else if len(e.Members) == 0 || e.Unreported {
		p.Retryable, p.RetryAfterMS = true, retryAfterMS
	}
	return p
}

// Missing returns the error for a request that needs the features c, which are not among those that the log uses, active.
func (r Roster) Missing(c, active ident.Capabilities) *CapabilityMissingError {
	_, possible := r.Common(c)
	lacking := r.Lacking(c)
	held := len(lacking) == 0 && c&r.Held(active) != 0
	return &CapabilityMissingError{Capabilities: c, Members: lacking, Unreported: possible == c, Held: held}
}

// Held returns the capabilities that wait for the upgrade to be finalized, when the log uses active. One member that holds
// upgrades back is enough, also while it is down.
func (r Roster) Held(active ident.Capabilities) ident.Capabilities {
	if !slices.ContainsFunc(r.Members, func(m Member) bool { return m.Capabilities.Has(ident.CapHold) }) {
		return 0
	}
	return ident.Withheld(active)
}

// Common returns those of the capabilities c that every member supports, and those that no member is known to lack. They
// differ while a founding member with an older binary has not connected yet. Learners and non-voters that have never
// connected do not count.
func (r Roster) Common(c ident.Capabilities) (certain, possible ident.Capabilities) {
	certain, possible = c, c
	for _, m := range r.Members {
		if m.neverConnected() {
			continue
		}
		certain &= m.Capabilities
		if reported := m.BootEpoch != 0 || m.Capabilities != ident.CapBase; reported {
			possible &= m.Capabilities
		}
	}
	return certain, possible
}

// Due returns the eager capabilities that every member supports, that the log does not use yet, and that are not held back. Each
// capability is judged alone, so a member that lacks the newest one does not delay the others.
func (v View) Due() ident.Capabilities {
	due, _ := v.Roster.Common(v.Eager &^ v.Activated &^ v.Roster.Held(v.Activated))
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
		if !m.Capabilities.Has(want) && !m.neverConnected() && !slices.Contains(without, m.ID) {
			names = append(names, m.Name)
		}
	}
	return names
}
