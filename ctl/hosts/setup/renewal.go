package setup

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// CheckAuthority checks that every member can get a certificate from the CA given by o.CAFile, o.CAKeyFile
// and o.Certs. It returns the PEM certificates that the members would have to trust, and writes nothing.
func (d *Dir) CheckAuthority(o Options, now time.Time) ([]byte, error) {
	o.Names = d.record.Names
	source, err := o.certificateSource(now)
	if err != nil {
		return nil, err
	}

	for _, m := range d.Members {
		if _, err := source.certificate(m, nil, now); err != nil {
			return nil, err
		}
	}
	return source.trusted, nil
}

// CheckCertificates checks that every member's certificate is valid under the CAs in trusted. Spare
// certificates are left for their hosts to check.
func (d *Dir) CheckCertificates(trusted []byte, now time.Time) error {
	for _, m := range d.Members {
		if d.IsSpare(m.Name) {
			continue
		}
		if err := m.Verify(d.Written(CertificateFile(m.Name)), trusted, now); err != nil {
			return fmt.Errorf("%s: %w", d.File(CertificateFile(m.Name)), err)
		}
	}
	return nil
}

// RemoveAuthority deletes the signing CA, so that certificates must be issued externally. It never deletes a
// key outside the directory.
func (tx *Tx) RemoveAuthority() error {
	return tx.whileLocked(func() error {
		tx.OwnKey = ""
		if err := tx.Delete(AuthorityCert); err != nil {
			return err
		}
		if err := tx.Delete(AuthorityKey); err != nil {
			return err
		}
		return tx.Save()
	})
}

// Names returns the additional names (SANs) in every member's certificate.
func (d *Dir) Names() []string { return slices.Clone(d.record.Names) }

// SetNames sets the additional names (SANs) for future certificates. Publish stores them.
func (tx *Tx) SetNames(names []string) { tx.record.Names = names }

// Renewal returns the last renewal, or the zero value once the members have been seen using its certificates.
func (d *Dir) Renewal() Renewal { return d.record.Renewal }

// SetRenewal records r as the pending renewal. Publish stores it.
func (tx *Tx) SetRenewal(r Renewal) { tx.record.Renewal = r }

// ConfirmRenewal records that the members are using the directory's certificates.
func (tx *Tx) ConfirmRenewal() error {
	if tx.record.Renewal == (Renewal{}) {
		return nil
	}

	lock, err := tx.lock()
	if err != nil {
		return err
	}
	tx.record.Renewal = Renewal{}
	return errors.Join(tx.saveRecord(), lock.Close())
}
