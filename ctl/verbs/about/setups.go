package about

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
)

// reporters records which members a comparison covers.
type reporters struct {
	Members    []string     `json:"members"`
	Unreported []unreported `json:"unreported"`
}

// unreported is a member whose setup is unknown.
type unreported struct {
	Member string `json:"member"`
	Error  string `json:"error"`
}

// Incomplete implements kit.Partial.
func (r reporters) Incomplete() (reasons []string) {
	for _, u := range r.Unreported {
		reasons = append(reasons, u.Member+": "+u.Error)
	}
	return reasons
}

// cell formats members for a table cell, abbreviating the full set to "all".
func (r reporters) cell(members []string) string {
	if len(members) > 1 && len(members) == len(r.Members) && len(r.Unreported) == 0 {
		return "all"
	}
	return strings.Join(members, ",")
}

// reported returns the setups of the members that reported one. If none did, it returns an error, preferring
// an error response to a connection failure.
func reported(setups []client.MemberSetup) ([]drift.Member, reporters, error) {
	var members []drift.Member
	r := reporters{Unreported: []unreported{}}
	for _, s := range setups {
		if s.Err != nil {
			r.Unreported = append(r.Unreported, unreported{s.Member, s.Err.Error()})
			continue
		}
		members = append(members, drift.Member{Name: s.Member, Setup: s.Setup})
		r.Members = append(r.Members, s.Member)
	}
	if len(members) > 0 {
		return members, r, nil
	}

	responded := slices.IndexFunc(setups, func(s client.MemberSetup) bool {
		_, silent := errors.AsType[*client.UnreachableError](s.Err)
		return !silent
	})
	failed := setups[max(responded, 0)]
	return nil, r, fmt.Errorf("%s: %w", failed.Member, failed.Err)
}
