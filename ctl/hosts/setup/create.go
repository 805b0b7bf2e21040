package setup

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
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
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const (
	// OperatorKeyName is the name of the API key that init generates.
	OperatorKeyName = "operator"
	// CreateWindow is how long after init the bundles allow their members to bootstrap the cluster.
	CreateWindow = 24 * time.Hour
)

// ErrExists is wrapped by the error that Plan and Create return if the directory is not empty.
var ErrExists = errors.New("exists and is not an empty directory, and init never overwrites files")

// Options describes a new cluster.
type Options struct {
	Path    string
	Name    string
	Members []bundle.Member
	// Lifetime is the certificates' validity period, in whole hours. Zero means DefaultLifetime.
	Lifetime time.Duration
	// Names lists additional names (SANs) for every member's certificate.
	Names []string
	// Former, if not nil, is a previous cluster whose API keys and settings the new one inherits.
	Former *Truth

	// CAFile is the user's own CA certificate. If it is empty, a CA is generated. It requires either
	// CAKeyFile, to issue the certificates, or Certs, a directory with each member's NAME.pem and NAME.key.
	CAFile, CAKeyFile, Certs string
}

// Draft is a cluster directory that has been validated but not yet written.
type Draft struct {
	tx        *Tx
	authority *Authority // nil if the certificates are issued externally
}

// Plan checks the options, and generates the credentials. It writes nothing.
func Plan(o Options, now time.Time) (*Draft, error) {
	if err := errors.Join(bundle.CheckName("cluster", o.Name), CheckDistinct(o.Members)); err != nil {
		return nil, err
	}
	path, err := filepath.Abs(o.Path)
	if err != nil {
		return nil, err
	}
	if err := checkEmpty(path); err != nil {
		return nil, err
	}
	source, err := o.certificateSource(now)
	if err != nil {
		return nil, err
	}

	operatorKey := NewAPIKey()
	draft := &Draft{
		tx: &Tx{Dir: &Dir{
			Path: path, Version: stateVersion, Name: o.Name, Origin: rand.Text(), Members: o.Members,
			CreateUntil:   now.Add(CreateWindow).UTC().Truncate(time.Second),
			LifetimeHours: int64(source.lifetime / time.Hour),
			record:        record{Traits: bundle.Traits{Names: o.Names}, Files: map[string][]byte{}},
		}},
		authority: source.authority,
	}
	files := map[string][]byte{
		bundle.Settings:    settings(o.Name, o.Members),
		bundle.Authorities: source.trusted,
		bundle.PeerKeys:    NewPeerKey(),
		bundle.APIKeys:     []byte(OperatorKeyName + " operate,read,write " + operatorKey + "\n"),
		bundle.OperatorKey: []byte(operatorKey + "\n"),
	}
	if o.Former != nil {
		if err := inherit(files, o.Former); err != nil {
			return nil, err
		}
	}
	for _, m := range o.Members {
		files[CertificateFile(m.Name)], err = source.certificate(m, nil, now)
		if err != nil {
			return nil, err
		}
	}

	d := draft.tx
	d.stage(gitignoreFile, []byte(gitignore))
	for name, content := range files {
		d.Put(name, content)
	}
	return draft, d.Check(now)
}

// ClientWarnings is Tx.ClientWarnings for the directory that Create would write.
func (draft *Draft) ClientWarnings() []string { return draft.tx.ClientWarnings() }

func (o Options) certificateSource(now time.Time) (s certificateSource, err error) {
	s.lifetime = cmp.Or(o.Lifetime, DefaultLifetime)
	s.names = o.Names
	switch {
	case o.Certs != "":
		s.certs = o.Certs
		s.trusted, err = ReadAuthorities(o.CAFile)
		return s, err
	case o.CAFile != "":
		s.authority, err = LoadAuthority(o.CAFile, o.CAKeyFile)
	default:
		s.authority, err = NewAuthority(o.Name, now)
	}
	if err != nil {
		return s, err
	}

	s.trusted = s.authority.Trust()
	return s, nil
}

// ReadAuthorities returns the certificates in the PEM file at path. It strips any private key, which must not
// reach the hosts.
func ReadAuthorities(path string) ([]byte, error) {
	text, err := keyfile.Read(path, keyfile.MaxBytes)
	if err != nil {
		return nil, err
	}

	certs, err := credential.ParseCertificates(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return EncodeCertificates(certs...), nil
}

// Create writes the directory with its bundles. After an error, it removes what it has written.
func (draft *Draft) Create() (*Tx, error) {
	d := draft.tx
	if err := checkEmpty(d.Path); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(d.Path, 0o700); err != nil {
		return nil, err
	}

	// If two commands race, only one of them creates this directory.
	if err := os.Mkdir(d.File(membersDir), 0o700); err != nil {
		return nil, err
	}
	if err := draft.write(); err != nil {
		return nil, errors.Join(err, d.Discard())
	}
	return d, nil
}

func (draft *Draft) write() error {
	d := draft.tx
	if draft.authority != nil {
		if err := d.SetAuthority(draft.authority); err != nil {
			return err
		}
	}
	return d.Publish()
}

// Discard deletes everything in the directory. It is for undoing Create when a later part of init fails.
func (d *Dir) Discard() error {
	entries, err := os.ReadDir(d.Path)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(d.File(entry.Name())))
	}
	return err
}

func checkEmpty(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	entries, err := os.ReadDir(path)
	if !info.IsDir() || len(entries) > 0 {
		return fmt.Errorf("%s %w", path, ErrExists)
	}
	return err
}

// CheckDistinct returns an error if two members share a name or an address. Names are compared
// case-insensitively, because they are used as file names.
func CheckDistinct(members []bundle.Member) error {
	names := map[string]bundle.Member{}
	addresses := map[string]bundle.Member{}
	for _, m := range members {
		for _, address := range []string{m.HTTPAddr, m.GRPCAddr} {
			if other, taken := addresses[address]; taken {
				return fmt.Errorf("%s and %s would both use the address %s; give each member its own host or port", other.Name, m.Name, address)
			}
			addresses[address] = m
		}

		name := strings.ToLower(m.Name)
		if other, taken := names[name]; taken {
			return fmt.Errorf("the members at %s and %s would both be named %s; name them, as in NAME=%[2]s", other.HTTPAddr, m.HTTPAddr, m.Name)
		}
		names[name] = m
	}
	return nil
}

// NewPeerKey returns a random key for bundle.PeerKeys.
func NewPeerKey() []byte { return random(auth.PeerKeyBytes) }

// NewAPIKey returns a random secret for a line of bundle.APIKeys.
func NewAPIKey() string { return hex.EncodeToString(random(api.MinSigningKeyBytes)) }

// NewAPIKeyFor returns a random secret for a new key with these roles. A key that can only search is meant for web
// pages, so it gets a public secret.
func NewAPIKeyFor(roles []auth.Role) string {
	if slices.Equal(roles, []auth.Role{auth.Search}) {
		return api.PublicKeyPrefix + NewAPIKey()
	}
	return NewAPIKey()
}

// NextAPIKey returns a random secret to replace old. It is public only if old is, so that a rotation neither stops a
// backend from signing tokens for users nor lets a web page sign them.
func NextAPIKey(old string) string {
	if api.IsPublicKey(old) {
		return api.PublicKeyPrefix + NewAPIKey()
	}
	return NewAPIKey()
}

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // It never fails.
	return b
}

// settings returns a cluster's initial tidal.yaml.
func settings(cluster string, members []bundle.Member) []byte {
	const text = `# The settings of the cluster %s. Edit them in the directory of tidalctl init, and run tidalctl bundle write.

# These members would begin a new cluster, as in a restore. tidalctl members add and members remove keep the list current.
members:
%s
auth:
  peer_key_file: peer.key
  key_file: api.keys

tls:
  cert_file: member.pem
  key_file: member.pem
  ca_file: ca.pem

membership:
  bootstrap: manual   # empty disks never create a second cluster

# This listener asks for no key. Give it an internal address that Prometheus can reach.
# metrics:
#   bind: "127.0.0.1:9090"
`
	var list strings.Builder
	for _, m := range members {
		fmt.Fprintf(&list, "  - {name: %q, grpc_addr: %q, http_addr: %q}\n", m.Name, m.GRPCAddr, m.HTTPAddr)
	}
	return fmt.Appendf(nil, text, cluster, list.String())
}
