package bundle

import (
	"fmt"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
)

// PrivateKey is the Layout key for tls.key_file. In a bundle, the private key is part of Certificate.
const PrivateKey = "member.key"

// Layout maps bundle file names to the paths from which a member reads its credentials, as written in its
// settings. A path is empty if the member does not use that credential.
type Layout map[string]string

// LayoutOf returns the layout in the topology file settings. Invalid YAML yields a layout without paths.
func LayoutOf(settings []byte) Layout {
	var doc struct {
		Auth struct {
			PeerKeyFile string `yaml:"peer_key_file"`
			KeyFile     string `yaml:"key_file"`
		} `yaml:"auth"`
		TLS struct {
			CertFile string `yaml:"cert_file"`
			KeyFile  string `yaml:"key_file"`
			CAFile   string `yaml:"ca_file"`
		} `yaml:"tls"`
	}
	_ = yaml.Unmarshal(settings, &doc) // Package config reports what is wrong with the text.

	return Layout{
		Authorities: doc.TLS.CAFile, Certificate: doc.TLS.CertFile, PrivateKey: doc.TLS.KeyFile,
		PeerKeys: doc.Auth.PeerKeyFile, APIKeys: doc.Auth.KeyFile,
	}
}

// RequiresClientCertificates reports whether settings requires mTLS for clients. A member's certificate is
// then accepted as a client certificate.
func RequiresClientCertificates(settings []byte) bool {
	var doc struct {
		TLS struct {
			Required bool `yaml:"require_client_cert"`
		} `yaml:"tls"`
	}
	return yaml.Unmarshal(settings, &doc) == nil && doc.TLS.Required
}

// Credentials returns the credentials that a member would accept with b installed. It ignores files that the
// settings do not refer to.
func (b *Bundle) Credentials() credential.Set {
	layout := LayoutOf(b.Files[Settings])
	used := func(name string) []byte {
		path := layout[name]
		if path == "" || b.Adopted == nil && filepath.Base(path) != name {
			return nil
		}
		return b.Files[name]
	}
	return credential.Parse(used(Authorities), used(PeerKeys), used(APIKeys))
}

// followLayout makes the installation use the paths in the host's own settings, so that a member that was set
// up by hand picks up bundles without a restart.
func (in *Installation) followLayout(settings []byte) {
	in.paths = map[string]string{}
	for name, path := range LayoutOf(settings) {
		if path != "" && !filepath.IsAbs(path) {
			path = filepath.Join(in.Dir, path)
		}
		if path != "" {
			in.paths[name] = filepath.Clean(path)
		}
	}
}

// path returns the path from which the member reads name, which is a bundle file or PrivateKey.
func (in *Installation) path(name string) string {
	if path := in.paths[name]; path != "" {
		return path
	}
	if name == PrivateKey {
		return in.path(Certificate)
	}
	return filepath.Join(in.Dir, name)
}

// checkPaths refuses to replace a file outside the member's directory, which other programs may use too.
func (in *Installation) checkPaths() error {
	for _, name := range in.Changed {
		for _, path := range in.targets(name) {
			if relative, err := filepath.Rel(in.Dir, path); err != nil || !filepath.IsLocal(relative) {
				return &ConflictError{CodeFileElsewhere, fmt.Sprintf("the member reads %s, but a bundle replaces only files in %s", path, in.Dir)}
			}
		}
	}
	return nil
}

// targets returns the paths to which the bundle file name is written. They always include the standard path,
// because the host's context refers to it.
//
// The private key comes first, because the next Plan treats the certificate as proof that both were written.
// A member that reads a mismatched pair in between keeps its previous pair and retries.
func (in *Installation) targets(name string) []string {
	targets := []string{filepath.Join(in.Dir, name), in.path(name)}
	if name == Certificate {
		targets = slices.Insert(targets, 0, in.path(PrivateKey))
	}
	if targets[0] == in.path(name) {
		targets = targets[1:]
	}
	return slices.Compact(targets)
}
