package rotation

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// These files have a generated authority while its rotation is unfinished.
const (
	nextAuthorityCert = "next-authority.pem"
	nextAuthorityKey  = "next-authority.key"
)

func authorityProcedure() procedure {
	return procedure{
		prepare: prepareAuthority,
		steps: []Step{
			{Title: "trust the new authority beside the old one", write: trustBoth},
			{
				Title:   "give every member a certificate of the new authority",
				Clients: "give " + bundle.Authorities + ", which has both authorities, to every client",
				write:   switchAuthority,
			},
			{Title: "stop trusting the old authority", write: trustOnlyNew},
		},
		differs: authorityDiffers,
	}
}

func prepareAuthority(r *Rotation, now time.Time) error {
	old, err := r.trusted()
	if err != nil {
		return err
	}
	r.state.Old = setup.EncodeCertificates(old...)
	r.state.Expired = !slices.ContainsFunc(old, func(c *x509.Certificate) bool { return now.Before(c.NotAfter) })

	if r.state.CAFile == "" {
		r.generated, err = setup.NewAuthority(r.dir.Name, now)
		if err != nil {
			return err
		}
		r.state.New = r.generated.Trust()
		return nil
	}

	r.state.New, err = r.dir.CheckAuthority(setup.Options{CAFile: r.state.CAFile, CAKeyFile: r.state.CAKeyFile, Certs: r.state.Certs}, now)
	if err == nil && bytes.Equal(r.state.New, r.state.Old) {
		return errors.New(r.state.CAFile + " has the authority that is in use; tidalctl rotate certificates renews the certificates alone")
	}
	return err
}

func trustBoth(r *Rotation, _ time.Time) error {
	return r.dir.Write(bundle.Authorities, slices.Concat(r.state.Old, r.state.New))
}

func switchAuthority(r *Rotation, now time.Time) error {
	if r.state.Certs != "" {
		if err := r.dir.RemoveAuthority(); err != nil {
			return err
		}
		return issueCertificates(r, now)
	}

	certPath := cmp.Or(r.state.CAFile, r.dir.File(nextAuthorityCert))
	keyPath := cmp.Or(r.state.CAKeyFile, r.dir.File(nextAuthorityKey))
	next, err := setup.LoadAuthority(certPath, keyPath)
	if err != nil {
		return err
	}
	if !bytes.Equal(next.Trust(), r.state.New) {
		return fmt.Errorf("%s no longer has the authority with which the rotation was begun", certPath)
	}

	if err := r.dir.SetAuthority(next); err != nil {
		return err
	}
	return issueCertificates(r, now)
}

func trustOnlyNew(r *Rotation, now time.Time) error {
	// A member that was added meanwhile may have brought a certificate of the old authority.
	if err := r.dir.CheckCertificates(r.state.New, now); err != nil {
		return fmt.Errorf("the old authority is still needed: %w", err)
	}
	return r.dir.Write(bundle.Authorities, r.state.New)
}

func authorityDiffers(r *Rotation, member string, s api.Setup) (string, error) {
	difference, err := trustDiffers(r, member, s)
	if difference != "" || err != nil {
		return difference, err
	}
	return certificateDiffers(r, member, s)
}

func trustDiffers(r *Rotation, _ string, s api.Setup) (string, error) {
	trusted, err := r.trusted()
	if err != nil {
		return "", err
	}

	want := fingerprints(auth.DescribeCertificates(trusted))
	if !slices.Equal(fingerprints(s.Authorities), want) {
		return "its authorities are not those in " + bundle.Authorities, nil
	}
	return "", nil
}

// trusted returns the authorities of the directory.
func (r *Rotation) trusted() ([]*x509.Certificate, error) {
	text, err := setup.ReadAuthorities(r.dir.File(bundle.Authorities))
	if err != nil {
		return nil, err
	}
	return setup.ParseCertificates(text)
}

// fingerprints returns the set of fingerprints, sorted.
func fingerprints(certificates []api.Certificate) (all []string) {
	for _, c := range certificates {
		all = append(all, c.Fingerprint)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
