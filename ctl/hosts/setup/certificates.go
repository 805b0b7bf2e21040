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
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/auth"
)

// ErrNoAuthority is returned for a directory whose certificates are issued externally, or that was created
// without the CA's key.
var ErrNoAuthority = errors.New("the directory has no CA key; if certificates are issued elsewhere, pass a directory with " +
	"NAME.pem and NAME.key in --certs; if the key is lost, tidalctl rotate authority creates a new one")

// Authority returns the signing CA, or ErrNoAuthority.
func (d *Dir) Authority() (*Authority, error) {
	switch {
	case d.previewsAuthority && d.previewedAuthority == nil:
		return nil, ErrNoAuthority
	case d.previewsAuthority:
		return d.previewedAuthority, nil
	}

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

// SetAuthority makes a the signing CA, without changing the set of trusted CAs. After an error, it must be
// called again. A key from LoadAuthority stays in its original file, unless that file is inside the
// directory.
func (tx *Tx) SetAuthority(a *Authority) error {
	keyPath, err := filepath.Abs(a.keyPath)
	if err != nil {
		return err
	}

	return tx.whileLocked(func() error {
		if a.keyPath != "" && filepath.Dir(keyPath) != tx.Path {
			tx.OwnKey = keyPath
			if err := tx.Write(AuthorityCert, EncodeCertificates(a.Chain...)); err != nil {
				return err
			}
			if err := tx.Save(); err != nil {
				return err
			}
			return removeIfExists(tx.File(AuthorityKey))
		}

		tx.OwnKey = ""
		if err := tx.WriteAuthority(a, AuthorityCert, AuthorityKey); err != nil {
			return err
		}
		return tx.Save()
	})
}

// WriteAuthority writes a's chain and private key to certName and keyName in the directory, in the format
// that LoadAuthority reads.
func (d *Dir) WriteAuthority(a *Authority, certName, keyName string) error {
	key, err := encodeKey(a.key)
	if err != nil {
		return err
	}
	if err := d.Write(keyName, key); err != nil {
		return err
	}
	return d.Write(certName, EncodeCertificates(a.Chain...))
}

// StoredAuthority is the signing CA in the form in which a directory stores it.
type StoredAuthority struct {
	Chain []byte `json:"chain"`
	// Key is PEM-encoded. It is empty if the key is in the file OwnKey.
	Key    []byte `json:"key,omitempty"`
	OwnKey string `json:"own_key,omitempty"`
}

// StoredAuthority returns the signing CA, or nil if there is none. It does not read a key outside the
// directory.
func (d *Dir) StoredAuthority() *StoredAuthority {
	chain, err := d.Read(AuthorityCert)
	if err != nil {
		return nil
	}
	if d.OwnKey != "" {
		return &StoredAuthority{Chain: chain, OwnKey: d.OwnKey}
	}

	key, err := d.Read(AuthorityKey)
	if err != nil {
		return nil
	}
	return &StoredAuthority{Chain: chain, Key: key}
}

// RestoreAuthority reinstates a as the signing CA. After an error, it must be called again.
func (tx *Tx) RestoreAuthority(a *StoredAuthority) error {
	return tx.whileLocked(func() error {
		tx.OwnKey = a.OwnKey
		if a.OwnKey != "" {
			if err := tx.Write(AuthorityCert, a.Chain); err != nil {
				return err
			}
			if err := tx.Save(); err != nil {
				return err
			}
			return tx.Delete(AuthorityKey)
		}
		if err := tx.Write(AuthorityKey, a.Key); err != nil {
			return err
		}
		if err := tx.Write(AuthorityCert, a.Chain); err != nil {
			return err
		}
		return tx.Save()
	})
}

// PutCertificate replaces member's certificate chain and private key with text. Publish stores them.
func (tx *Tx) PutCertificate(member string, text []byte) {
	if former, err := tx.Certificate(member); err == nil {
		tx.NoteReplaced(auth.CertificateFingerprint(former))
	}

	tx.Put(CertificateFile(member), text)
	tx.record.Spare = slices.DeleteFunc(tx.record.Spare, func(name string) bool { return name == member })
}

// NoteReplaced marks a certificate as deliberately replaced, so that its host accepts a successor that
// expires sooner. Publish stores the mark.
func (tx *Tx) NoteReplaced(fingerprint string) {
	const most = 64 // A host that misses this many keeps the longer-lived certificate, with a warning.
	all := union(tx.record.ReplacedCertificates, []string{fingerprint})
	tx.record.ReplacedCertificates = all[max(len(all)-most, 0):]
}

// IsSpare reports whether the directory lacks the certificate that member is using, because the directory was
// rebuilt from another host's files.
func (d *Dir) IsSpare(member string) bool { return slices.Contains(d.record.Spare, member) }

func (d *Dir) lifetime() time.Duration { return time.Duration(d.LifetimeHours) * time.Hour }

// NewCertificate returns a chain and private key for m that the members trust and that covers d.Names. It
// reads them from NAME.pem and NAME.key in the directory certs. If certs is empty, the signing CA issues a
// certificate, which also covers the names in keep.
func (d *Dir) NewCertificate(m bundle.Member, certs string, keep []string, now time.Time) (_ []byte, err error) {
	source := certificateSource{certs: certs, trusted: d.Written(bundle.Authorities), lifetime: d.lifetime(), names: d.record.Names}
	if certs == "" {
		source.authority, err = d.Authority()
		if err != nil {
			return nil, err
		}
	}
	return source.certificate(m, keep, now)
}

// Certificate returns the leaf certificate in member's bundle.
func (d *Dir) Certificate(member string) (*x509.Certificate, error) {
	chain, err := credential.ParseCertificates(d.Written(CertificateFile(member)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(CertificateFile(member)), err)
	}
	return chain[0], nil
}

// certificateSource issues certificates from a CA or, without one, reads them from the directory certs.
type certificateSource struct {
	authority *Authority
	lifetime  time.Duration
	certs     string
	trusted   []byte
	names     []string // SANs that all members share
}

// certificate returns a chain and private key that the other members would accept from m. A newly issued
// certificate also covers the names in keep.
func (s certificateSource) certificate(m bundle.Member, keep []string, now time.Time) (text []byte, err error) {
	if s.authority != nil {
		text, err = s.authority.Issue(m, now, s.lifetime, union(s.names, keep)...)
	} else {
		text, err = readIssued(filepath.Join(s.certs, m.Name))
	}
	if err == nil {
		err = m.Verify(text, s.trusted, now)
	}
	if err != nil {
		return nil, fmt.Errorf("the certificate of %s: %w", m.Name, err)
	}

	if lacking := Uncovered(s.names, text); len(lacking) > 0 {
		return nil, fmt.Errorf("the certificate of %s is not valid for %s, which all members share", m.Name, strings.Join(lacking, ", "))
	}
	return text, nil
}

// Uncovered returns the subset of names that the first certificate in text is not valid for.
func Uncovered(names []string, text []byte) []string {
	has := bundle.NamesIn(text)
	chain := certificatesIn(text)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.Contains(has, name) || len(chain) > 0 && chain[0].VerifyHostname(name) == nil
	})
}

// readIssued reads an externally issued chain and key from stem.pem and stem.key, and returns them as one PEM
// file.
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
