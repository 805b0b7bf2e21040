package viewmodel

import (
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// Severity says how much something deserves to be looked at.
type Severity int

// The severities, least first.
const (
	Info Severity = iota
	Warn
	Crit
)

// severityOf returns how bad the condition of a member is. No majority depends on a non-voter, so it is never critical.
func severityOf(r *api.Region, c doctor.Condition) Severity {
	switch {
	case c <= doctor.Well, c == doctor.Joining, c == doctor.Reseeding:
		return Info
	case c >= doctor.CutOff && r.Role != api.RoleNonVoter:
		return Crit
	}
	return Warn
}

// CutOff reports whether a member is cut off from a leader. Without a leader, no member has contact with one, which says nothing
// about its network.
func CutOff(r *api.Region, leader *string) bool {
	return doctor.IsPartitioned(*r, leader)
}
