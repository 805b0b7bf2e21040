package setup

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
)

// ErrNoAuthority is returned for a directory whose certificates are issued elsewhere.
var ErrNoAuthority = errors.New("the certificates of this cluster are issued elsewhere; name a directory with NAME.pem and NAME.key in --certs")

// Authority returns the authority that signs, or ErrNoAuthority.
func (d *Dir) Authority() (*Authority, error) {
	if _, err := os.Stat(d.File(AuthorityCert)); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoAuthority
	}

	a, err := LoadAuthority(d.File(AuthorityCert), cmp.Or(d.OwnKey, d.File(AuthorityKey)))
	if err != nil {
		return nil, err
	}
	a.keyPath = d.OwnKey
	return a, nil
}

// SetAuthority makes a the authority that signs. It does not change the authorities that are trusted. After an error, it must be
// called again. The key of an authority from LoadAuthority stays in its file, unless that is in the directory.
func (d *Dir) SetAuthority(a *Authority) error {
	keyPath, err := filepath.Abs(a.keyPath)
	if err != nil {
		return err
	}

	if a.keyPath != "" && filepath.Dir(keyPath) != d.Path {
		d.OwnKey = keyPath
		return errors.Join(d.Write(AuthorityCert, EncodeCertificates(a.Chain...)), d.Save(), removeIfExists(d.File(AuthorityKey)))
	}

	d.OwnKey = ""
	return errors.Join(d.WriteAuthority(a, AuthorityCert, AuthorityKey), d.Save())
}

// WriteAuthority stores the chain and the key of a in two files of the directory, from which LoadAuthority can read them.
func (d *Dir) WriteAuthority(a *Authority, certName, keyName string) error {
	key, err := encodeKey(a.key)
	if err != nil {
		return err
	}
	return errors.Join(d.Write(keyName, key), d.Write(certName, EncodeCertificates(a.Chain...)))
}

// Issue replaces the certificate of m with a new one of the authority that signs.
func (d *Dir) Issue(m bundle.Member, now time.Time) error { return d.Import(m, "", now) }

// Import replaces the certificate of m with NAME.pem and NAME.key of the directory certs. If certs is empty, it is Issue.
func (d *Dir) Import(m bundle.Member, certs string, now time.Time) error {
	text, err := d.NewCertificate(m, certs, now)
	if err != nil {
		return err
	}
	return d.Write(CertificateFile(m.Name), text)
}

// NewCertificate returns the content that Import would store. The members must trust its authority.
func (d *Dir) NewCertificate(m bundle.Member, certs string, now time.Time) ([]byte, error) {
	trusted, err := d.Read(bundle.Authorities)
	if err != nil {
		return nil, err
	}

	source := certificateSource{certs: certs, trusted: trusted, lifetime: time.Duration(d.LifetimeHours) * time.Hour}
	if certs == "" {
		source.authority, err = d.Authority()
		if err != nil {
			return nil, err
		}
	}
	return source.certificate(m, now)
}

// Certificate returns the current certificate of a member.
func (d *Dir) Certificate(member string) (*x509.Certificate, error) {
	text, err := d.Read(CertificateFile(member))
	if err != nil {
		return nil, err
	}

	chain, err := ParseCertificates(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(CertificateFile(member)), err)
	}
	return chain[0], nil
}

// certificateSource issues certificates with an authority or, without one, reads them from the directory certs.
type certificateSource struct {
	authority *Authority
	lifetime  time.Duration
	certs     string
	trusted   []byte
}

// certificate returns a chain and a private key that the other members would accept from m.
func (s certificateSource) certificate(m bundle.Member, now time.Time) (text []byte, err error) {
	if s.authority != nil {
		text, err = s.authority.Issue(m, now, s.lifetime)
	} else {
		text, err = readIssued(filepath.Join(s.certs, m.Name))
	}
	if err == nil {
		err = verify(m, text, s.trusted, now)
	}
	if err != nil {
		return nil, fmt.Errorf("the certificate of %s: %w", m.Name, err)
	}
	return text, nil
}

// readIssued joins the files stem.pem and stem.key.
func readIssued(stem string) ([]byte, error) {
	pair, err := readPair(stem+".pem", stem+".key")
	if err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil, err
	}

	key, err := encodeKey(pair.PrivateKey)
	return append(EncodeCertificates(chain...), key...), err
}
