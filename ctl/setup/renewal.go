package setup

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// CheckAuthority checks that every member can get a certificate from the authority that the fields CAFile, CAKeyFile and Certs of o
// name. It returns the certificates that members would have to trust, in PEM format, and writes nothing.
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

// CheckCertificates returns an error unless the certificate of every member is valid under the authorities in trusted. A host checks a
// spare one itself.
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

// RemoveAuthority deletes the authority that signs, so that certificates must be issued elsewhere. A key outside the directory stays.
func (d *Dir) RemoveAuthority() error {
	return d.whileLocked(func() error {
		d.OwnKey = ""
		return errors.Join(d.Delete(AuthorityCert), d.Delete(AuthorityKey), d.Save())
	})
}

// Names returns the names for which the certificates of all members are valid, beside their own.
func (d *Dir) Names() []string { return slices.Clone(d.record.Names) }

// SetNames sets the Names of the certificates that are issued from now on. Publish stores them.
func (d *Dir) SetNames(names []string) { d.record.Names = names }

// Renewal returns the last renewal if nobody has seen the members with its certificates, and otherwise the zero value.
func (d *Dir) Renewal() Renewal { return d.record.Renewal }

// SetRenewal sets what Renewal returns. Publish stores it.
func (d *Dir) SetRenewal(r Renewal) { d.record.Renewal = r }

// ConfirmRenewal stores that the members use the certificates of the directory.
func (d *Dir) ConfirmRenewal() error {
	if d.record.Renewal == (Renewal{}) {
		return nil
	}

	lock, err := d.lock()
	if err != nil {
		return err
	}
	d.record.Renewal = Renewal{}
	return errors.Join(d.saveRecord(), lock.Close())
}
