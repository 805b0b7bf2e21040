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
}

func (e *CapabilityMissingError) Error() string {
	if len(e.Members) == 0 {
		return fmt.Sprintf("all members have capability %s, but the leader has not activated it yet; try again in a moment", e.Capabilities)
	}
	return fmt.Sprintf("capability %s is missing on %s", e.Capabilities, strings.Join(e.Members, ", "))
}

// Problem implements api.ClientError.
func (e *CapabilityMissingError) Problem() *api.Problem {
	return api.NewProblem(api.CodeCapabilityMissing, e.Error())
}

// Activate returns the record after which the log may use the features c, or an empty one if it already may. An
// unreachable member counts with the capabilities that it reported last. Error: *CapabilityMissingError.
func (v View) Activate(c ident.Capabilities) (Record, error) {
	missing := c &^ v.Activated
	if missing == 0 {
		return Record{}, nil
	}
	if who := v.Roster.Lacking(missing); len(who) > 0 {
		return Record{}, &CapabilityMissingError{Capabilities: missing, Members: who}
	}
	return Record{Features: missing, Does: "feature"}, nil
}

// Lacking returns the names of the members that would not understand an entry that needs want. It skips those in
// without, and learners that have never connected.
func (r Roster) Lacking(want ident.Capabilities, without ...ident.MemberID) []string {
	var names []string
	for _, m := range r.Members {
		neverSeen := m.Role == RoleLearner && m.BootEpoch == 0
		if !m.Capabilities.Has(want) && !neverSeen && !slices.Contains(without, m.ID) {
			names = append(names, m.Name)
		}
	}
	return names
}
