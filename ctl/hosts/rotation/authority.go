package rotation

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

func authorityProcedure() procedure {
	return procedure{
		prepare: prepareAuthority,
		writes:  []writeFunc{trustBoth, switchAuthority, trustOnlyNew},
		differs: authorityDiffers,
		parts:   authorityFingerprints,
		written: func(r *Rotation) []string { return authorityFingerprints(r.tx.Written(bundle.Authorities)) },
		usesNew: func(r *Rotation, s api.Setup) bool { return !chainsTo(s, r.state.Old) },
	}
}

func prepareAuthority(r *Rotation, now time.Time) error {
	if err := r.refuseEdit(bundle.Authorities); err != nil {
		return err
	}
	old, err := r.trusted()
	if err != nil {
		return err
	}
	r.state.Old = setup.EncodeCertificates(old...)
	r.state.Expired = !slices.ContainsFunc(old, func(c *x509.Certificate) bool { return now.Before(c.NotAfter) })

	if r.state.CAFile == "" {
		r.generated, err = setup.NewAuthority(r.tx.Name, now)
		if err != nil {
			return err
		}
		r.state.New = r.generated.Trust()
		return nil
	}

	r.state.New, err = r.tx.CheckAuthority(setup.Options{CAFile: r.state.CAFile, CAKeyFile: r.state.CAKeyFile, Certs: r.state.Certs}, now)
	if err == nil && bytes.Equal(r.state.New, r.state.Old) {
		return errors.New(r.state.CAFile + " contains the CA that is already in use; to renew only the certificates, run tidalctl rotate certificates")
	}
	r.reinstated = r.tx.Returning(credential.Parse(r.state.New, nil, nil))
	return err
}

// warnOfLastingTrust warns if certificates signed by the old CA would remain valid under the new one. This is
// not an error, because it is expected when renewing a CA that is about to expire.
func (r *Rotation) warnOfLastingTrust() {
	old, _ := credential.ParseCertificates(r.state.Old) // We encoded these ourselves.
	next, _ := credential.ParseCertificates(r.state.New)

	// The CAs between an intermediate and its root are in the clients' CA file.
	text, _ := r.tx.Read(setup.ClientTrust)
	above, _ := credential.ParseCertificates(text)
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, c := range above {
		options.Intermediates.AddCert(c)
	}
	for _, c := range next {
		options.Roots.AddCert(c)
	}

	const consequence = ", so whatever the old one signs stays valid; if its key or a member's key may have leaked, choose another CA"
	for _, c := range old {
		sameKey := func(other *x509.Certificate) bool {
			return bytes.Equal(c.RawSubjectPublicKeyInfo, other.RawSubjectPublicKeyInfo)
		}
		if slices.ContainsFunc(next, sameKey) {
			r.warn("the new CA has the same key as the old one" + consequence)
		} else if _, err := c.Verify(options); err == nil {
			r.warn("the old CA chains to the new one" + consequence)
		}
	}
}

func trustBoth(r *Rotation, _ time.Time) error {
	if r.state.CAFile != "" {
		chain, _ := setup.ReadAuthorities(r.state.CAFile) // Only the next step needs the file.
		r.tx.KnowIssuers(chain)
	}

	r.tx.Put(bundle.Authorities, slices.Concat(r.state.Old, r.state.New))
	return nil
}

func switchAuthority(r *Rotation, now time.Time) error {
	if r.state.Abandoned {
		return switchBack(r, now)
	}
	if err := r.rememberAuthority(); err != nil {
		return err
	}

	if r.state.Certs != "" {
		if err := r.tx.RemoveAuthority(); err != nil {
			return err
		}
		return r.issueUnder(r.state.Certs, now)
	}

	certPath := cmp.Or(r.state.CAFile, r.tx.File(setup.NextAuthorityCert))
	keyPath := cmp.Or(r.state.CAKeyFile, r.tx.File(setup.NextAuthorityKey))
	next, err := setup.LoadAuthority(certPath, keyPath)
	if err != nil {
		return err
	}
	if !bytes.Equal(next.Trust(), r.state.New) {
		return fmt.Errorf("%s no longer contains the CA that the rotation was started with", certPath)
	}

	if err := r.tx.SetAuthority(next); err != nil {
		return err
	}
	return r.issueUnder("", now)
}

// issueUnder gives every member a certificate from the CAs that remain after the rotation.
func (r *Rotation) issueUnder(certs string, now time.Time) error {
	if err := issueCertificates(r, certs, now); err != nil {
		return err
	}
	return r.tx.CheckCertificates(r.state.New, now)
}

// rememberAuthority saves the old CA and its certificates in the state before they are replaced, so that the
// rotation can still be rolled back.
func (r *Rotation) rememberAuthority() error {
	if r.state.Former == nil && r.signsUnder(r.state.Old) {
		r.state.Former = r.tx.StoredAuthority()
	}
	if r.state.FormerCertificates == nil {
		r.state.FormerCertificates = r.formerCertificates(r.state.Old)
	}
	return r.save()
}

// formerCertificates returns, by member name, the certificates in the state or the directory that chain to
// authorities.
func (r *Rotation) formerCertificates(authorities []byte) map[string][]byte {
	all := map[string][]byte{}
	for _, m := range r.tx.Members {
		for _, text := range [][]byte{r.tx.Written(setup.CertificateFile(m.Name)), r.state.FormerCertificates[m.Name]} {
			if m.Verify(text, authorities, time.Now()) == nil {
				all[m.Name] = text
			}
		}
	}
	return all
}

// signsUnder reports whether the directory's signing CA is among the PEM-encoded authorities.
func (r *Rotation) signsUnder(authorities []byte) bool {
	stored := r.tx.StoredAuthority()
	if stored == nil {
		return false
	}
	return slices.ContainsFunc(authorityFingerprints(stored.Chain), func(f string) bool { return slices.Contains(authorityFingerprints(authorities), f) })
}

// canSwitchBack reports whether every member can get a valid certificate from the old CA again.
func (r *Rotation) canSwitchBack() bool {
	old, _ := credential.ParseCertificates(r.state.Old) // We encoded these ourselves.
	valid := slices.ContainsFunc(old, func(c *x509.Certificate) bool { return time.Now().Before(c.NotAfter) })
	canSign := valid && (r.state.Former != nil || r.signsUnder(r.state.Old))
	return canSign || len(r.formerCertificates(r.state.Old)) == len(r.tx.Members)
}

// switchBack returns the members to certificates from the original CA. It runs after Old and New have been
// swapped.
func switchBack(r *Rotation, now time.Time) error {
	if r.state.Former != nil {
		if err := r.tx.RestoreAuthority(r.state.Former); err != nil {
			return err
		}
	}
	if r.signsUnder(r.state.New) {
		return r.issueUnder("", now)
	}

	// The old certificates were issued elsewhere.
	for member, text := range r.formerCertificates(r.state.New) {
		r.tx.PutCertificate(member, text)
	}
	if err := r.tx.CheckCertificates(r.state.New, now); err != nil {
		return err
	}
	return r.tx.RemoveAuthority()
}

func trustOnlyNew(r *Rotation, now time.Time) error {
	// A member that was added in the meantime may have a certificate from the old CA.
	if err := r.tx.CheckCertificates(r.state.New, now); err != nil {
		return fmt.Errorf("the other CA is still needed: %w", err)
	}

	r.tx.Put(bundle.Authorities, r.state.New)
	return nil
}

func authorityDiffers(r *Rotation, member string, s api.Setup) (string, error) {
	difference, err := trustDiffers(r, member, s)
	if difference != "" || err != nil {
		return difference, err
	}

	// Even if the directory lacks a member's certificate, the rotation must not drop the CA that issued it.
	if r.state.Step > 0 && r.tx.IsSpare(member) && !chainsTo(s, r.state.New) {
		return "its certificate is from the CA that is being retired", nil
	}
	return certificateDiffers(r, member, s)
}

func trustDiffers(r *Rotation, _ string, s api.Setup) (string, error) {
	if !slices.Equal(fingerprints(s.Authorities), authorityFingerprints(r.tx.Written(bundle.Authorities))) {
		return "its trusted CAs do not match " + bundle.Authorities, nil
	}
	return "", nil
}

// chainsTo reports whether the certificate in s chains to one of the PEM-encoded authorities.
func chainsTo(s api.Setup, authorities []byte) bool {
	trusted := authorityFingerprints(authorities)
	return slices.ContainsFunc(s.Chain, func(c api.Certificate) bool { return slices.Contains(trusted, c.Fingerprint) })
}

// trusted returns the CAs in the bundles.
func (r *Rotation) trusted() ([]*x509.Certificate, error) {
	certificates, err := credential.ParseCertificates(keyfile.Text(r.tx.Written(bundle.Authorities)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.tx.File(bundle.Authorities), err)
	}
	return certificates, nil
}

// authorityFingerprints returns the sorted set of certificate fingerprints in the PEM data text.
func authorityFingerprints(text []byte) []string {
	certificates, _ := credential.ParseCertificates(keyfile.Text(text)) // No certificates, no fingerprints.
	return fingerprints(auth.DescribeCertificates(certificates))
}

// fingerprints returns the set of fingerprints, sorted.
func fingerprints(certificates []api.Certificate) (all []string) {
	for _, c := range certificates {
		all = append(all, c.Fingerprint)
	}
	return setOf(all)
}
