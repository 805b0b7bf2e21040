package judge

import (
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/edition"
	"github.com/tidaldb/tidal/ctl/setup/survey"
)

// Purpose is what a command is about to do with a bundle.
type Purpose int

// The purposes.
const (
	Update    Purpose = iota // install it on a host of its cluster
	NewHost                  // install it on a machine that has no files of its cluster
	Join                     // let the member that has it join the cluster
	Write                    // write it from the operator's directory
	AddMember                // write it for a member that is to join
	Refresh                  // make the operator's directory from it
	Inherit                  // give its API keys to a new cluster
)

// Case is all that a verdict depends on.
type Case struct {
	Purpose Purpose
	// Overwrite is set if the operator has asked to replace whatever the host has.
	Overwrite bool
	Bundle    Bundle

	// Host is the host that would install the bundle; nil: there is none, or it has no files of this cluster.
	Host *Host

	// Members are those that were asked with the credentials of the bundle, and SurveyErr is why none has reported. Both may be empty.
	Members   survey.Members
	SurveyErr error

	// NewerDirectory is the path of an operator's directory which the bundle would replace, and which has bundles that were made from
	// it; empty: there is none.
	NewerDirectory string
}

// Bundle is the files that are judged. They may also be those of a host, or of the operator's directory.
type Bundle struct {
	// Name is the subject of a refusal, as in "this bundle".
	Name string
	edition.Version
	Credentials credential.Set

	// Imported has the ids of the grants that the operator's directory has from bundles of 0.4.0, and that no member was seen with since.
	Imported []string
	// Merged is set if the files combine those of hosts that differ, so that they need not equal those of any member.
	Merged bool
}

// Host is what a host has installed, and what the bundle would change there.
type Host struct {
	Dir string
	edition.Version
	// Revoked has the ids of the grants that the host remembers as revoked.
	Revoked []string
	// Gains are the grants that its member would accept, and does not accept now.
	Gains []credential.Grant
}

// Reason is the kind of a Refusal.
type Reason int

// The reasons.
const (
	Older    Reason = iota + 1 // the host has a bundle that was made from this one
	Outdated                   // the bundle does not know a change, and could undo it
	Unproven                   // a new member would accept more than members that report no edition
	Rejected                   // the members do not accept the operator's key in the bundle, or have another authority
)

// Refusal is the verdict against a bundle.
type Refusal struct {
	Reason Reason
	Detail string
	// Ahead are the members that have better files; empty: the refusal rests on no member.
	Ahead survey.Members
}

func (r *Refusal) Error() string { return r.Detail }

// Source returns a host from which the operator's directory can be refreshed; empty: none is better than another.
func (r *Refusal) Source() string {
	if len(r.Ahead) == 0 {
		return ""
	}
	return r.Ahead[0].Host()
}
