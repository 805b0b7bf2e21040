package bundle

import (
	"fmt"

	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// ToJudge converts b to a judge.Bundle. name is what a refusal calls it.
func (b *Bundle) ToJudge(name string) judge.Bundle {
	return judge.Bundle{Name: name, Version: b.place(), Credentials: b.Credentials()}
}

// place returns the bundle's position in its cluster's history.
func (m Manifest) place() edition.Version {
	return edition.Version{Lineage: m.Lineage, Serial: m.Serial, Inferred: m.Inferred}
}

// Judge checks the installation against a survey of the cluster, and returns a refusal or nil. Plan has
// already run the same check without the members.
func (in *Installation) Judge(members survey.Members, surveyErr error) *judge.Refusal {
	c := in.hearing
	c.Members = members.Where(func(m survey.Member) bool { return m.Name != in.Bundle.Member.Name })
	c.SurveyErr = surveyErr
	return judge.Judge(c)
}

// CodeOf returns the ConflictError code for refusal.
func CodeOf(refusal *judge.Refusal) string {
	if refusal.Reason == judge.Older {
		return CodeOlderBundle
	}
	return CodeStaleBundle
}

// checkOwner refuses the bundle if the directory belongs to another member or cluster.
func (in *Installation) checkOwner(h host) error {
	b := in.Bundle
	switch {
	case h.installed && h.Origin != b.Origin:
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s belongs to %s of the cluster %s, but this bundle is from another run of init, for %s of %s",
			in.Dir, h.Member.Name, h.Cluster, b.Member.Name, b.Cluster)}
	case h.installed && h.Member.Name != b.Member.Name:
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s belongs to %s, but this bundle is for %s", in.Dir, h.Member.Name, b.Member.Name)}
	case h.byHand && !b.Member.Plain && !b.Member.IsNamedIn(h.files[Certificate]):
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s is not a certificate for %s, but this bundle is for %s",
			in.path(Certificate), b.Member.Host(), b.Member.Name)}
	}
	return nil
}
