package rotation

import (
	"os"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

func certificatesProcedure() procedure {
	return procedure{
		prepare: prepareCertificates,
		steps:   []Step{{Title: "give every member a new certificate", write: issueCertificates}},
		differs: certificateDiffers,
	}
}

func prepareCertificates(r *Rotation, now time.Time) error {
	// The directory then trusts an authority that some members may not trust yet, or not much longer.
	if _, err := os.Stat(r.dir.File(Request{Kind: Authority}.stateFile())); err == nil {
		return &RefusedError{CodeUnfinished, "the rotation of the authority is unfinished, and renews the certificates too; continue it with tidalctl rotate authority"}
	}

	for _, m := range r.dir.Members {
		if _, err := r.dir.NewCertificate(m, r.state.Certs, now); err != nil {
			return err
		}

		current, err := r.dir.Certificate(m.Name)
		if err == nil && now.After(current.NotAfter) {
			r.state.Expired = true
		}
	}
	return nil
}

func issueCertificates(r *Rotation, now time.Time) error {
	if r.state.ValidDays > 0 {
		r.dir.LifetimeHours = 24 * int64(r.state.ValidDays) // It is stored with the bundles.
	}

	for _, m := range r.dir.Members {
		if err := r.dir.Import(m, r.state.Certs, now); err != nil {
			return err
		}
	}
	return nil
}

func certificateDiffers(r *Rotation, member string, s api.Setup) (string, error) {
	want, err := r.dir.Certificate(member)
	if err != nil {
		return "", err
	}

	if len(s.Chain) == 0 || s.Chain[0].Fingerprint != auth.CertificateFingerprint(want) {
		return "its certificate is not that of its bundle", nil
	}
	return "", nil
}

// FirstExpiry returns when the first certificate of a member of the directory expires; nil: that is unknown.
func (r *Rotation) FirstExpiry() *time.Time {
	var first *time.Time
	for _, m := range r.dir.Members {
		c, err := r.dir.Certificate(m.Name)
		if err != nil {
			return nil
		}
		if first == nil || c.NotAfter.Before(*first) {
			first = &c.NotAfter
		}
	}
	return first
}

// EndsWithAuthority reports whether the authority that signs expires no later than a certificate with this expiry.
func (r *Rotation) EndsWithAuthority(expiry time.Time) bool {
	a, err := r.dir.Authority()
	return err == nil && !a.Chain[0].NotAfter.After(expiry)
}
