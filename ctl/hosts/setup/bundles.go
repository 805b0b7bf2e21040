package setup

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/config"
)

// Shared returns the part of the next bundles that is the same for all members.
func (d *Dir) Shared() *bundle.Bundle {
	b := &bundle.Bundle{
		Manifest: bundle.Manifest{
			Cluster: d.Name, Origin: d.Origin, Serial: d.Serial, CreateUntil: d.CreateUntil, LifetimeHours: d.LifetimeHours,
			Lineage: d.record.Lineage, Traits: d.record.Traits, Revoked: d.record.Revoked,
		},
		Files: map[string][]byte{},
	}
	for _, name := range bundle.SharedFiles() {
		b.Files[name] = d.Written(name)
	}
	return b
}

// Bundle builds m's bundle from the directory's current state.
func (d *Dir) Bundle(m bundle.Member) (*bundle.Bundle, error) {
	b := d.Shared()
	b.Member = m
	b.Spare = d.IsSpare(m.Name)
	b.Files[bundle.Certificate] = d.Written(CertificateFile(m.Name))
	if !b.Spare && len(b.Files[bundle.Certificate]) == 0 {
		return nil, fmt.Errorf("%s is missing; tidalctl rotate certificates issues a new one", d.File(CertificateFile(m.Name)))
	}

	list, err := memberlist.Cut(b.Files[bundle.Settings])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(bundle.Settings), err)
	}
	b.List = string(list)

	// The initial members bootstrap the cluster without the later ones, which wait for "tidalctl join".
	b.Files[bundle.Settings], err = memberlist.Remove(b.Files[bundle.Settings], d.record.Later...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(bundle.Settings), err)
	}
	c, err := d.settingsOf(m, b.Files[bundle.Settings])
	if err != nil {
		return nil, err
	}
	b.Joins = !c.Declared

	for _, other := range d.Members {
		if other != m && len(b.Seeds) < api.MaxSeeds {
			b.Seeds = append(b.Seeds, other.URL())
			b.Seed = b.Seeds[0]
		}
	}
	return b, nil
}

// settingsOf parses the tidal.yaml in text as m would, to catch mistakes that would otherwise only surface
// when the member restarts.
func (d *Dir) settingsOf(m bundle.Member, text []byte) (*config.Config, error) {
	flags := config.Flags{Name: m.Name, AdvertiseHTTP: m.HTTPAddr, AdvertiseGRPC: m.GRPCAddr}
	return config.Parse(d.File(bundle.Settings), text, flags, func(string) string { return "" })
}

// Check returns an error if any member would reject the settings, keys or certificate in its next bundle.
func (d *Dir) Check(now time.Time) error {
	for _, m := range d.Members {
		// Check the full file, so that line numbers in errors match the operator's copy.
		if _, err := d.settingsOf(m, d.Written(bundle.Settings)); err != nil {
			return err
		}
		if _, err := d.Bundle(m); err != nil {
			return err
		}
	}

	if err := d.CheckCertificates(d.Written(bundle.Authorities), now); err != nil {
		return err
	}
	return d.checkKeys()
}

// checkKeys returns an error if a member would reject the key files or the operator's key.
func (d *Dir) checkKeys() error {
	if size := len(d.Written(bundle.PeerKeys)); size == 0 || size%auth.PeerKeyBytes != 0 {
		return fmt.Errorf("%s has %d bytes; expected %d for each key", d.File(bundle.PeerKeys), size, auth.PeerKeyBytes)
	}
	if _, err := auth.ParseKeys(d.Written(bundle.APIKeys)); err != nil {
		return fmt.Errorf("%s: %w", d.File(bundle.APIKeys), err)
	}
	if !credential.KeyFileOf(d.Written(bundle.APIKeys)).Has(d.OperatorKey()) {
		return fmt.Errorf("%s lacks the key in %s, so the members would refuse tidalctl", d.File(bundle.APIKeys), bundle.OperatorKey)
	}
	return nil
}

// CheckKeyFiles returns an error if the operator's key files are readable by others, or too large for a
// member.
func (d *Dir) CheckKeyFiles() error {
	if runtime.GOOS == "windows" { // Package auth would reject the modes that Windows reports for all files.
		return nil
	}

	_, peerErr := auth.ReadPeerKeys(d.File(bundle.PeerKeys))
	_, apiErr := auth.LoadKeys(d.File(bundle.APIKeys), "")
	return errors.Join(peerErr, apiErr)
}

// OperatorKey returns the API key that tidalctl sends on the hosts.
func (d *Dir) OperatorKey() string { return keyfile.ClientKey(d.Written(bundle.OperatorKey)) }
