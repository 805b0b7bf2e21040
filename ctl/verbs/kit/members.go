package kit

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// NoSuchMember returns the error for an unknown member name, which suggests the closest of names.
func NoSuchMember(name string, names []string) error {
	return &cmderr.NotFoundError{Kind: "member", Name: name, Nearest: api.Nearest(name, names), Try: []string{"tidalctl members list"}}
}

// PendingText explains why a learner is not a voter yet, with its lag, rate and ETA if known.
func PendingText(p api.Pending) string {
	parts := []string{p.Reason}
	if p.Lag != nil {
		parts = append(parts, words.Count(*p.Lag)+" entries behind")
	}
	if p.Rate != nil && *p.Rate != 0 {
		parts = append(parts, fmt.Sprintf("%+.0f/s", *p.Rate))
	}
	if p.ETAMS != nil {
		parts = append(parts, "eta "+Age(*p.ETAMS))
	}
	return strings.Join(parts, ", ")
}

// SettlingText describes an unfinished change of the voter set, and names the voters that have not applied it.
func SettlingText(s api.Settling) string {
	text := fmt.Sprintf("settling  a voter change at index %s: %d of %d voters have applied it, %d needed", words.Count(s.Index), s.Have, s.Voters, s.Needed)
	if len(s.Missing) > 0 {
		text += "; not yet: " + strings.Join(s.Missing, ", ")
	}
	return text
}
