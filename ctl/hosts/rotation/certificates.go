package rotation

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

func certificatesProcedure() procedure {
	return procedure{
		prepare: prepareCertificates,
		writes:  []writeFunc{renewCertificates},
		differs: certificateDiffers,
	}
}

// openCertificates opens a certificate rotation. It needs no state file, because reissuing certificates is
// harmless. It resumes with the last certificates only if they are recent and not yet confirmed on all
// members, as when an operator installs the bundles by hand.
func (r *Rotation) openCertificates(now time.Time) error {
	renewal := r.tx.Renewal()
	r.state.Expired = renewal.Expired

	lifetime := time.Duration(r.tx.LifetimeHours) * time.Hour
	recent := !renewal.At.IsZero() && now.Sub(renewal.At).Abs() < min(forgottenAfter, lifetime/10)
	if !recent || !r.hasCertificatesAskedFor(now) {
		return r.plan(now)
	}

	r.begun = true
	r.state.Written = true
	r.state.Began = renewal.At
	return nil
}

// hasCertificatesAskedFor reports whether the request's flags are absent or match the last renewal.
func (r *Rotation) hasCertificatesAskedFor(now time.Time) bool {
	q := r.state.Request
	if q.ValidDays > 0 && 24*int64(q.ValidDays) != r.tx.LifetimeHours || !slices.Equal(r.sharedNames(), r.tx.Names()) {
		return false
	}

	return !slices.ContainsFunc(r.tx.Members, func(m bundle.Member) bool {
		has := r.tx.Written(setup.CertificateFile(m.Name))
		if slices.ContainsFunc(bundle.NamesIn(has), r.drops) {
			return true
		}
		if q.Certs == "" {
			return false
		}
		offered, err := r.tx.NewCertificate(m, q.Certs, nil, now)
		return err != nil || !bytes.Equal(offered, has)
	})
}

func splitNames(list string) []string {
	return strings.FieldsFunc(list, func(c rune) bool { return c == ',' })
}

func (r *Rotation) drops(name string) bool {
	return slices.Contains(splitNames(r.state.DropNames), name)
}

// sharedNames returns the SANs for every new certificate, after applying AddNames and DropNames.
func (r *Rotation) sharedNames() []string {
	names := slices.DeleteFunc(r.tx.Names(), r.drops)
	for _, name := range splitNames(r.state.AddNames) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// namesOf returns the names in member's certificate, from its own report if possible and otherwise from the
// directory.
func (r *Rotation) namesOf(member string) []string {
	if m, ok := r.members.Reporting().Named(member); ok && len(m.Setup.Names) > 0 {
		return m.Setup.Names
	}
	return bundle.NamesIn(r.tx.Written(setup.CertificateFile(member)))
}

// newCertificates returns a new certificate for each member, keyed by name. It also updates the directory's
// lifetime and SANs in memory.
func (r *Rotation) newCertificates(certs string, now time.Time) (map[string][]byte, error) {
	if r.state.ValidDays > 0 && !r.state.Abandoned {
		r.tx.LifetimeHours = 24 * int64(r.state.ValidDays)
	}
	r.tx.SetNames(r.sharedNames())

	all := map[string][]byte{}
	for _, m := range r.tx.Members {
		keep := slices.DeleteFunc(slices.Clone(r.namesOf(m.Name)), r.drops)
		text, err := r.tx.NewCertificate(m, certs, keep, now)
		if err != nil {
			return nil, err
		}
		all[m.Name] = text

		r.warnOfReuse(m.Name, text)
		if lost := setup.Uncovered(keep, text); len(lost) > 0 {
			r.warn(fmt.Sprintf("the new certificate of %s is not valid for %s, unlike its current one", m.Name, strings.Join(lost, ", ")))
		}
	}
	return all, nil
}

// warnOfReuse warns if an externally issued certificate reuses member's current private key, or is older than
// its current certificate.
func (r *Rotation) warnOfReuse(member string, text []byte) {
	present, err := r.tx.Certificate(member)
	offered, _ := credential.ParseCertificates(text) // NewCertificate has verified it.
	if err != nil || r.tx.IsSpare(member) || r.state.Certs == "" || r.state.Abandoned || present.Equal(offered[0]) {
		return
	}

	if bytes.Equal(present.RawSubjectPublicKeyInfo, offered[0].RawSubjectPublicKeyInfo) {
		r.warn("the new certificate of " + member + " has the same private key as its current one, which does not help if that key may have leaked")
	}
	if offered[0].NotBefore.Before(present.NotBefore) {
		r.warn("the new certificate of " + member + " is older than its current one")
	}
}

func prepareCertificates(r *Rotation, _ time.Time) error {
	for _, m := range r.tx.Members {
		if r.drops(m.Host()) {
			return &RefusedError{CodeUnknownName, fmt.Sprintf("%s is the host of %s, at which the other members reach it", m.Host(), m.Name)}
		}
	}

	// The other checks need the names that the members report, and are in checkCertificates.
	if r.state.Certs != "" {
		return nil
	}
	_, err := r.tx.Authority()
	return err
}

// checkCertificates refuses a renewal that cannot do what was requested. It needs the members' reports.
func (r *Rotation) checkCertificates(now time.Time) error {
	known := r.tx.Names()
	for _, m := range r.tx.Members {
		known = append(known, r.namesOf(m.Name)...)
	}
	for _, name := range splitNames(r.state.DropNames) {
		if !slices.Contains(known, name) {
			return &RefusedError{CodeUnknownName, fmt.Sprintf("no certificate has the name %s; they have %s", name, strings.Join(setOf(known), ", "))}
		}
	}

	offered, err := r.newCertificates(r.state.Certs, now)
	if err != nil {
		return err
	}

	unchanged := r.members.Where(func(m survey.Member) bool {
		chain, err := credential.ParseCertificates(offered[m.Name])
		return err == nil && len(m.Setup.Chain) > 0 && m.Setup.Chain[0].Fingerprint == auth.CertificateFingerprint(chain[0])
	})
	if len(unchanged) > 0 && len(unchanged) == len(r.members) {
		r.warn(r.state.Certs + " contains the certificates that the members already use, so this renews nothing; have new ones issued")
	}
	return nil
}

func renewCertificates(r *Rotation, now time.Time) error {
	r.tx.SetRenewal(setup.Renewal{At: now, Expired: r.state.Expired})
	return issueCertificates(r, r.state.Certs, now)
}

func issueCertificates(r *Rotation, certs string, now time.Time) error {
	all, err := r.newCertificates(certs, now)
	for member, text := range all {
		r.tx.PutCertificate(member, text)
	}

	// A member may have a certificate that the directory never had.
	for _, m := range r.members.Where(func(m survey.Member) bool { return len(m.Setup.Chain) > 0 }) {
		r.tx.NoteReplaced(m.Setup.Chain[0].Fingerprint)
	}
	return err
}

func certificateDiffers(r *Rotation, member string, s api.Setup) (string, error) {
	if r.tx.IsSpare(member) {
		return "", nil
	}
	if _, err := r.tx.Certificate(member); err != nil {
		return "", err
	}

	if len(s.Chain) == 0 || r.tx.ReplacesCertificate(member, s) {
		return "its certificate does not match its bundle", nil
	}
	return "", nil
}

// hasExpiredCertificate reports whether any member's certificate in the directory has expired.
func (r *Rotation) hasExpiredCertificate(now time.Time) bool {
	return slices.ContainsFunc(r.tx.Members, func(m bundle.Member) bool {
		c, err := r.tx.Certificate(m.Name)
		return err == nil && now.After(c.NotAfter)
	})
}

// FirstExpiry returns the earliest expiry among the members' certificates, or nil if it is unknown.
func (r *Rotation) FirstExpiry() *time.Time {
	var first *time.Time
	for _, m := range r.tx.Members {
		c, err := r.tx.Certificate(m.Name)
		if err != nil || r.tx.IsSpare(m.Name) {
			return nil
		}
		if first == nil || c.NotAfter.Before(*first) {
			first = &c.NotAfter
		}
	}
	return first
}

// EndsWithAuthority reports whether the signing CA expires no later than expiry.
func (r *Rotation) EndsWithAuthority(expiry time.Time) bool {
	a, err := r.tx.Authority()
	return err == nil && !a.Chain[0].NotAfter.After(expiry)
}
