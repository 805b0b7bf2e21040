package job

import (
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/auth"
)

// dueShare makes a certificate due for renewal in the last third of its lifetime. Doctor and the expiry alert
// start no earlier than the last quarter, so they fire only if a renewal has failed.
const dueShare = 3

// Renewal is the result of Renew.
type Renewal struct {
	// Renewed lists the members that get a new certificate.
	Renewed []string
	// NextDue is when the next certificate is due after this renewal.
	NextDue time.Time
	// Limited is set if a certificate is due, but the CA's own expiry keeps a new one from lasting any
	// longer.
	Limited *RefusedError
}

// dueAt returns when a certificate with the given validity period becomes due for renewal.
func dueAt(notBefore, notAfter time.Time) time.Time {
	return notAfter.Add(-notAfter.Sub(notBefore) / dueShare)
}

// Renew issues a certificate for each member whose current one is due or has a shorter lifetime than
// requested. A lifetime of 0 keeps the previous lifetime.
func (j *Job) Renew(lifetime time.Duration, now time.Time) (Renewal, error) {
	var r Renewal
	if j.Dir.Plain() {
		return r, &RefusedError{rotation.CodeNotUsed, "the members do not use TLS"}
	}

	// A scheduled run without the CA's key must fail now, rather than on the day that a certificate is due.
	if _, err := j.Dir.Authority(); err != nil {
		return r, err
	}
	if lifetime > 0 {
		j.Tx.LifetimeHours = int64(lifetime / time.Hour)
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

// certificateOf returns the certificate that h will have once the latest bundle is installed, or nil if there
// is none.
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

// renewOne issues a certificate for h with the same names as present, which may be nil. It returns nil if the
// new certificate would not expire any later.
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

	j.Tx.PutCertificate(h.Name, text)
	j.changed = true
	return chain[0], nil
}

// showsDueCertificate returns a message if m still presents a certificate that is due. This also catches a
// member that has not loaded a certificate installed by an earlier run.
func showsDueCertificate(m survey.Member, now time.Time) string {
	if len(m.Setup.Chain) == 0 || m.Setup.Chain[0].ValidFrom.IsZero() {
		return ""
	}
	if shown := m.Setup.Chain[0]; !now.Before(dueAt(shown.ValidFrom, shown.ExpiresAt)) {
		return "it still presents a certificate that expires on " + shown.ExpiresAt.UTC().Format(time.DateOnly)
	}
	return ""
}
