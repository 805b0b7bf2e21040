package setup

import (
	"crypto/x509"
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// Compare returns what the next bundles would change for the members that have reported.
func (tx *Tx) Compare(members survey.Members) survey.Changes {
	changes := members.Compare(tx.Shared().Credentials())
	for _, m := range members.Reporting() {
		if tx.ReplacesCertificate(m.Name, m.Setup) {
			changes = changes.With(credential.Change{Action: credential.Replace, Kind: credential.Certificate, What: "the certificate"}, m.Name)
		}
		if tx.Reconfigures(m.Edition) {
			changes = changes.With(credential.Change{Action: credential.Replace, Kind: KindSettings, What: bundle.Settings}, m.Name)
		}
	}
	return changes
}

// KindSettings is the credential.Change kind for a settings change.
const KindSettings = "settings"

// ReplacesCertificate reports whether member's next bundle would replace the certificate that it reports in
// s.
func (d *Dir) ReplacesCertificate(member string, s api.Setup) bool {
	own, err := d.Certificate(member)
	if err != nil || d.IsSpare(member) || len(s.Chain) == 0 {
		return false
	}

	has := s.Chain[0]
	offered := auth.DescribeCertificates([]*x509.Certificate{own})[0]
	sameIssuer := len(s.Chain) > 1 && s.Chain[1].Subject == own.Issuer.String()
	hostKeeps := sameIssuer && credential.UndoesRenewal(has, offered, d.record.ReplacedCertificates)
	return has.Fingerprint != offered.Fingerprint && !hostKeeps
}

// Uninstalled returns the changes in earlier bundles that have not been installed yet, and that the next
// bundles would therefore carry too. Members that already have the directory's edition are skipped, because
// any differences there are local edits, which their hosts keep.
func (tx *Tx) Uninstalled(members survey.Members) survey.Changes {
	behind := members.Where(func(m survey.Member) bool { return m.Edition != tx.record.Edition })
	return slices.DeleteFunc(tx.Compare(behind), func(c credential.Change) bool { return c.Kind == credential.Certificate })
}

// CheckCurrent returns a *judge.Refusal if the members show that the directory is an old copy.
func (tx *Tx) CheckCurrent(members survey.Members) error {
	return tx.Judge(judge.Write, members, nil)
}

// Judge returns a *judge.Refusal if the survey result in members and surveyErr shows that the directory is
// too stale for purpose.
func (tx *Tx) Judge(purpose judge.Purpose, members survey.Members, surveyErr error) error {
	c := judge.Case{Purpose: purpose, Bundle: tx.Shared().ToJudge(tx.Path), Members: members, SurveyErr: surveyErr}
	c.Bundle.Imported = tx.record.Imported
	if refusal := judge.Judge(c); refusal != nil {
		return refusal
	}

	if len(members.Reporting()) > 0 {
		tx.record.Imported = nil
	}
	return nil
}

// Vouch marks the credentials in fresh as new, so that CheckCurrent does not mistake them for revoked ones
// when no member accepts them.
func (tx *Tx) Vouch(fresh credential.Set) {
	for _, grant := range fresh.Beyond(credential.Set{}) {
		tx.record.Imported = slices.DeleteFunc(tx.record.Imported, func(id string) bool { return id == grant.ID })
	}
}

// inFiles returns the credentials in the next bundles, including any that the settings do not use.
func (d *Dir) inFiles() credential.Set {
	return credential.Parse(d.Written(bundle.Authorities), d.Written(bundle.PeerKeys), d.Written(bundle.APIKeys))
}

// Difference returns what the next bundles grant and revoke, compared with the last ones.
func (tx *Tx) Difference() (granted, revoked []credential.Grant) {
	after := tx.inFiles()
	return after.CredentialsBeyond(tx.before), tx.before.CredentialsBeyond(after)
}

// Returning returns the grants in set that are absent from the last bundles because they were revoked.
func (tx *Tx) Returning(set credential.Set) []credential.Grant {
	return credential.Among(set.AccessBeyond(tx.before), tx.record.Revoked)
}
