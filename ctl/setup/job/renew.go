package job

import (
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/rotation"
	"github.com/tidaldb/tidal/ctl/setup/survey"
	"github.com/tidaldb/tidal/daemon/auth"
)

// dueShare is the part of its lifetime for which a certificate is due: the last third. Doctor and the alert begin in the last quarter
// at the earliest, so they report only a renewal that has failed.
const dueShare = 3

// Renewal is what Renew has decided.
type Renewal struct {
	// Renewed has the members that get a new certificate.
	Renewed []string
	// NextDue is when the first certificate is due, once those members have theirs.
	NextDue time.Time
	// Limited is set if a certificate is due, but a new one would end no later, because the authority ends then.
	Limited *RefusedError
}

// dueAt returns the time from which a certificate is renewed.
func dueAt(notBefore, notAfter time.Time) time.Time {
	return notAfter.Add(-notAfter.Sub(notBefore) / dueShare)
}

// Renew issues a certificate for each member whose present one is due, or has a shorter lifetime than the one that is asked for.
// A lifetime of 0 is that of the last certificates.
func (j *Job) Renew(lifetime time.Duration, now time.Time) (Renewal, error) {
	var r Renewal
	if j.Dir.Plain() {
		return r, &RefusedError{rotation.CodeNotUsed, "the members do not use TLS"}
	}

	// A timer without the authority must fail today, and not on the day when a certificate is due.
	if _, err := j.Dir.Authority(); err != nil {
		return r, err
	}
	if lifetime > 0 {
		j.Dir.LifetimeHours = int64(lifetime / time.Hour)
	}

	var limited []string
	for _, h := range j.targets {
		present := j.certificateOf(h)
		due := present == nil || !now.Before(dueAt(present.NotBefore, present.NotAfter))
		if due || present.NotAfter.Sub(present.NotBefore) < lifetime {
			next, err := j.renewOne(h, present, now)
			switch {
			case err != nil:
				return r, err
			case next != nil:
				r.Renewed = append(r.Renewed, h.Name)
				present = next
			case due:
				limited = append(limited, h.Name)
			}
		}

		if at := dueAt(present.NotBefore, present.NotAfter); r.NextDue.IsZero() || at.Before(r.NextDue) {
			r.NextDue = at
		}
	}

	if len(limited) > 0 {
		detail := fmt.Sprintf("the certificates of %s are due, but new ones would not last any longer, because the CA expires with them or the lifetime is too short",
			strings.Join(limited, ", "))
		r.Limited = &RefusedError{CodeAuthorityEnds, detail}
		return r, nil
	}
	j.lacks = func(m survey.Member) string { return showsDueCertificate(m, now) }
	return r, nil
}

// certificateOf returns the certificate that a member has once its host has the last bundle; nil: there is none.
func (j *Job) certificateOf(h *host) *x509.Certificate {
	text := j.Dir.Written(setup.CertificateFile(h.Name))
	if h.err == nil && (j.Dir.IsSpare(h.Name) || h.files.Edition == j.Dir.Lineage().Edition) {
		text = h.files.Files[bundle.Certificate]
	}

	chain, err := credential.ParseCertificates(text)
	if err != nil {
		return nil
	}
	return chain[0]
}

// renewOne gives a member a certificate with the names of its present one, which may be nil. It returns nil if that would gain no time.
func (j *Job) renewOne(h *host, present *x509.Certificate, now time.Time) (*x509.Certificate, error) {
	var names []string
	if present != nil {
		names = auth.CertificateNames(present)
	}
	text, err := j.Dir.NewCertificate(h.Member, "", names, now)
	if err != nil {
		return nil, err
	}
	chain, err := credential.ParseCertificates(text)
	if err != nil {
		return nil, err
	}
	if present != nil && !chain[0].NotAfter.After(present.NotAfter) {
		return nil, nil
	}

	j.Dir.PutCertificate(h.Name, text)
	j.changed = true
	return chain[0], nil
}

// showsDueCertificate also finds a member that has not taken the certificate which an earlier run has installed.
func showsDueCertificate(m survey.Member, now time.Time) string {
	if len(m.Setup.Chain) == 0 || m.Setup.Chain[0].ValidFrom.IsZero() {
		return ""
	}
	if shown := m.Setup.Chain[0]; !now.Before(dueAt(shown.ValidFrom, shown.ExpiresAt)) {
		return "it still presents a certificate that expires on " + shown.ExpiresAt.UTC().Format(time.DateOnly)
	}
	return ""
}
