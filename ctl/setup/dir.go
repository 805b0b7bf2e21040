// Package setup maintains the operator's directory of a cluster, which "tidalctl init" creates.
//
//	cluster.json     the members, and the serial number of their bundles
//	written.json     the files as the bundles have them, and the editions that they replace
//	tidal.yaml       the settings of all members
//	ca.pem           every authority that members trust, and clients.pem, which also has their roots
//	authority.pem    the authority that signs, and authority.key, which is in no bundle
//	peer.key         the keys of the members
//	api.keys         the keys of clients, and operator.key, the one that tidalctl sends
//	members/NAME.pem the certificate and private key of a member
//	NAME.bundle      all that the host of a member needs
//
// The directory is only a copy: the hosts have the truth, and all of it but the key of the authority can be made again from their files.
// A command changes a Dir in memory, and Publish stores the result. Each file is replaced atomically.
//
// DESIGN.md says how the directory, the bundles and the hosts keep a revoked credential from returning.
//
// Callers: the commands "init", "bundle", "rotate" and "doctor".
package setup

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// The files that only the operator has. Package bundle names those that the hosts get too.
const (
	StateFile     = "cluster.json"
	AuthorityCert = "authority.pem"
	AuthorityKey  = "authority.key"
	RecordFile    = "written.json"
	// ClientTrust has the authorities for applications.
	ClientTrust = "clients.pem"
	// KeysDir has the secrets that rotations have made for clients.
	KeysDir = "keys"

	// These have a generated authority while its rotation is unfinished.
	NextAuthorityCert = "next-authority.pem"
	NextAuthorityKey  = "next-authority.key"

	membersDir    = "members"
	gitignoreFile = ".gitignore"
	gitignore     = "# This directory has secrets.\n*\n"
)

// ErrNeedsRefresh is wrapped by the error of Open if the files of the directory do not fit together.
var ErrNeedsRefresh = errors.New("refresh it from a host's files with tidalctl init --from")

// stateVersion is the newest version of StateFile that this program reads.
const stateVersion = 1

// Dir is an operator's directory. Its fields are stored by Save and Publish.
type Dir struct {
	Path string `json:"-"` // absolute

	Version int    `json:"version"`
	Name    string `json:"name"`
	// Origin, Serial and CreateUntil are as in bundle.Manifest.
	Origin      string    `json:"origin"`
	Serial      uint64    `json:"serial"`
	CreateUntil time.Time `json:"create_until"`

	// Members are those that get bundles. The roster of the cluster may have more or fewer.
	Members []bundle.Member `json:"members"`

	// LifetimeHours is how long a new certificate is valid.
	LifetimeHours int64 `json:"lifetime_hours"`
	// OwnKey is the absolute path of the key of the user's own authority; empty: the key is AuthorityKey, or there is none.
	OwnKey string `json:"own_key,omitempty"`
	// Recorded is set if RecordFile has the last bundles. An earlier version drops the field when it stores this file.
	Recorded bool `json:"recorded,omitempty"`

	record record
	before credential.Set // of the last bundles

	// These are the changes that Publish stores.
	staged       map[string][]byte // the operator's files, by name
	obsolete     []string          // the names of files to delete
	changed      bool              // the bundles need a new edition
	reconfigured bool              // that edition changes the settings

	schemeChanged bool                // see ChangesScheme
	removed       []string            // see HasRemoved
	issuers       []*x509.Certificate // see KnowIssuers
	aside         string              // see Aside
}

// Open reads an operator's directory. The error wraps fs.ErrNotExist if path is not one.
func Open(path string) (*Dir, error) {
	d, err := openState(path)
	if err != nil {
		return nil, err
	}

	if err := d.loadRecord(); err != nil {
		return nil, err
	}

	d.before = d.inFiles()
	return d, nil
}

// openState reads StateFile.
func openState(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}

	d := &Dir{Path: path}
	text, err := keyfile.Read(d.File(StateFile), keyfile.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("%s is not a cluster directory created by tidalctl init: %w", path, err)
	}
	if err := json.Unmarshal(text, d); err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(StateFile), err)
	}
	if d.Version > stateVersion {
		return nil, fmt.Errorf("%s has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", d.File(StateFile), d.Version, stateVersion)
	}
	return d, nil
}

// Save stores the fields of d.
func (d *Dir) Save() error {
	text, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return d.Write(StateFile, append(text, '\n'))
}

// File returns the absolute path of a file of the directory.
func (d *Dir) File(name string) string { return filepath.Join(d.Path, name) }

// Read returns the content of a file of the directory.
func (d *Dir) Read(name string) ([]byte, error) { return os.ReadFile(d.File(name)) }

// Write replaces or creates a file of the directory atomically. Only its owner can read it.
func (d *Dir) Write(name string, content []byte) error {
	return bundle.WriteFile(d.File(name), content, 0o600, bundle.NoGroup)
}

// CertificateFile returns the name of the file with the chain and the private key of a member.
func CertificateFile(member string) string { return filepath.Join(membersDir, member+".pem") }

// BundlePath returns the absolute path of the bundle of a member.
func (d *Dir) BundlePath(member string) string { return d.File(member + ".bundle") }

// Delete removes a file of the directory, if it exists.
func (d *Dir) Delete(name string) error { return removeIfExists(d.File(name)) }

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
