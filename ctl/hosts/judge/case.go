package judge

import (
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// Purpose is what a command is about to do with a bundle.
type Purpose int

// The purposes for which a bundle can be judged.
const (
	Update    Purpose = iota // install it on a host of its cluster
	NewHost                  // install it on a machine that has no files of its cluster
	Join                     // let the member that has it join the cluster
	Write                    // write it from the cluster directory
	AddMember                // write it for a new member
	Refresh                  // rebuild the cluster directory from it
	Inherit                  // give its API keys to a new cluster
)

// Case holds all of the inputs to Judge.
type Case struct {
	Purpose Purpose
	// Overwrite is set if the operator has asked to replace whatever the host has.
	Overwrite bool
	Bundle    Bundle

	// Host is the host that would install the bundle. It is nil if there is none, or if it has no files from
	// this cluster.
	Host *Host

	// Members is the result of surveying the cluster with the bundle's credentials, and SurveyErr is the
	// error if no member reported. Both may be empty.
	Members   survey.Members
	SurveyErr error

	// NewerDirectory, if set, is the path of a cluster directory that the bundle would replace even though
	// the directory descends from it.
	NewerDirectory string
}

// Bundle describes the files being judged, which may also come from a host or from the cluster directory.
type Bundle struct {
	// Name is what a refusal calls the files, as in "this bundle".
	Name string
	edition.Version
	Credentials credential.Set

	// Imported lists the ids of grants that the cluster directory imported from 0.4.0 bundles, and that no
	// member has reported since.
	Imported []string
	// Merged is set if the files were merged from diverged hosts, and so need not match any one member.
	Merged bool
}

// Host describes a host's installed version, and what the bundle would change there.
type Host struct {
	Dir string
	edition.Version
	// Revoked lists the ids of the grants that the host has recorded as revoked.
	Revoked []string
	// Gains lists the grants that the host's member would newly accept.
	Gains []credential.Grant
}

// Reason classifies a Refusal.
type Reason int

// Reasons for refusing a bundle.
const (
	Older    Reason = iota + 1 // the host has a descendant of this bundle
	Outdated                   // the bundle lacks a change, and could undo it
	Unproven                   // a new member would accept more than members that report no edition
	Rejected                   // the members reject the bundle's operator key, or use a different CA
)

// Refusal explains why a bundle must not be used.
type Refusal struct {
	Reason Reason
	Detail string
	// Ahead lists the members that have newer files. It is empty if the refusal is not based on any member.
	Ahead survey.Members
}

func (r *Refusal) Error() string { return r.Detail }

// Source returns a host from which to refresh the cluster directory, or an empty string if any host will do.
func (r *Refusal) Source() string {
	if len(r.Ahead) == 0 {
		return ""
	}
	return r.Ahead[0].Host()
}
