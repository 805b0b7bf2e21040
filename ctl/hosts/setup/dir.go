// Package setup maintains the cluster directory, which "tidalctl init" creates on the operator's machine.
//
//	cluster.json     the members, and the serial number of their bundles
//	written.json     the files in the last bundles, and the editions that they replace
//	tidal.yaml       the settings that all members share
//	ca.pem           every CA that the members trust; clients.pem adds their roots
//	authority.pem    the signing CA; its key, authority.key, is never put in a bundle
//	peer.key         the keys that members use to authenticate each other
//	api.keys         the clients' API keys; operator.key is the one that tidalctl sends
//	members/NAME.pem a member's certificate and private key
//	NAME.bundle      everything that a member's host needs
//
// The hosts are the source of truth, and the directory is only a copy: everything but the CA's key can be
// rebuilt from their files. Open returns a Dir for reading. Begin returns a Tx, which collects changes in memory
// until Publish stores them. Each file is replaced atomically.
//
// DESIGN.md explains how the directory, the bundles and the hosts prevent a revoked credential from coming
// back.
package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// These files exist only in the cluster directory. Package bundle defines the ones that the hosts also get.
const (
	StateFile     = "cluster.json"
	AuthorityCert = "authority.pem"
	AuthorityKey  = "authority.key"
	RecordFile    = "written.json"
	// ClientTrust is the CA file for applications.
	ClientTrust = rotationplan.ClientTrust
	// KeysDir holds the secrets that rotations have generated for clients.
	KeysDir = rotationplan.KeysDir

	// These files hold a newly generated CA until its rotation finishes.
	NextAuthorityCert = "next-authority.pem"
	NextAuthorityKey  = "next-authority.key"

	membersDir    = "members"
	gitignoreFile = ".gitignore"
	gitignore     = "# This directory has secrets.\n*\n"
)

// ErrNeedsRefresh is wrapped by the error that Open returns if the directory's files are inconsistent.
var ErrNeedsRefresh = errors.New("refresh it from a host's files with tidalctl init --from")

// stateVersion is the newest version of StateFile that this program reads.
const stateVersion = 1

// Dir is a stored cluster directory, as it was when it was read. None of its methods changes the members, settings
// or credentials in the bundles; that takes a Tx.
type Dir struct {
	Path string `json:"-"` // absolute

	Version int    `json:"version"`
	Name    string `json:"name"`
	// Origin, Serial and CreateUntil are as in bundle.Manifest.
	Origin      string    `json:"origin"`
	Serial      uint64    `json:"serial"`
	CreateUntil time.Time `json:"create_until"`

	// Members lists the members that get bundles. The cluster's roster may have more or fewer.
	Members []bundle.Member `json:"members"`

	// LifetimeHours is how long a new certificate is valid.
	LifetimeHours int64 `json:"lifetime_hours"`
	// OwnKey is the absolute path of a user-supplied CA key. It is empty if the key is in AuthorityKey, or if
	// there is none.
	OwnKey string `json:"own_key,omitempty"`
	// Recorded is set if RecordFile describes the last bundles. Earlier versions drop this field when they
	// rewrite the file.
	Recorded bool `json:"recorded,omitempty"`

	record record

	// If previewsAuthority is set, previewedAuthority, which may be nil, replaces the stored CA. See Refresh.Preview.
	previewsAuthority  bool
	previewedAuthority *Authority
}

// Open reads the cluster directory at path. The error wraps fs.ErrNotExist if path is not a cluster
// directory.
func Open(path string) (*Dir, error) {
	// A directory from an earlier version is migrated in a transaction that is never published.
	tx, err := Begin(path)
	if err != nil {
		return nil, err
	}
	return tx.Dir, nil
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

// File returns the absolute path of the named file in the directory.
func (d *Dir) File(name string) string { return filepath.Join(d.Path, name) }

// Read returns the contents of the named file in the directory.
func (d *Dir) Read(name string) ([]byte, error) { return os.ReadFile(d.File(name)) }

// Write atomically creates or replaces the named file in the directory. Only its owner can read it.
func (d *Dir) Write(name string, content []byte) error {
	return bundle.WriteFile(d.File(name), content, 0o600, bundle.NoGroup)
}

// CertificateFile returns the name of the file that holds member's chain and private key.
func CertificateFile(member string) string { return filepath.Join(membersDir, member+".pem") }

// BundlePath returns the absolute path of member's bundle.
func (d *Dir) BundlePath(member string) string { return d.File(member + ".bundle") }

// Delete removes the named file from the directory, if it exists.
func (d *Dir) Delete(name string) error { return removeIfExists(d.File(name)) }

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
