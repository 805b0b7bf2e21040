package setup

import (
	"errors"
	"fmt"
	"time"
)

// CheckAuthority checks that every member can get a certificate from the authority that the fields CAFile, CAKeyFile and Certs of o
// name. It returns the certificates that members would have to trust, in PEM format, and writes nothing.
func (d *Dir) CheckAuthority(o Options, now time.Time) ([]byte, error) {
	source, err := o.certificateSource(now)
	if err != nil {
		return nil, err
	}

	for _, m := range d.Members {
		if _, err := source.certificate(m, now); err != nil {
			return nil, err
		}
	}
	return source.trusted, nil
}

// CheckCertificates returns an error unless the current certificate of every member is valid under the authorities in trusted.
func (d *Dir) CheckCertificates(trusted []byte, now time.Time) error {
	for _, m := range d.Members {
		text, err := d.Read(CertificateFile(m.Name))
		if err != nil {
			return err
		}
		if err := verify(m, text, trusted, now); err != nil {
			return fmt.Errorf("%s: %w", d.File(CertificateFile(m.Name)), err)
		}
	}
	return nil
}

// RemoveAuthority deletes the authority that signs, so that certificates must be issued elsewhere. A key outside the directory stays.
func (d *Dir) RemoveAuthority() error {
	d.OwnKey = ""
	return errors.Join(d.Delete(AuthorityCert), d.Delete(AuthorityKey), d.Save())
}

// Delete removes a file of the directory, if it exists.
func (d *Dir) Delete(name string) error { return removeIfExists(d.File(name)) }
