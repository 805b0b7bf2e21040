// Package bundle reads, writes and installs bundles. A bundle is the file that carries one member's settings
// and credentials to its host, where it is unpacked into the member's configuration directory.
//
// A bundle is a gzipped tar archive of a manifest and the files listed by Files. It contains secrets, but
// never the CA's private key.
package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/daemon/api"
)

// Bundle file names, which are the same in the archive and on the host.
const (
	Authorities = "ca.pem"       // every CA that the members trust
	Certificate = "member.pem"   // the chain and its private key, in one file so that one rename replaces both
	PeerKeys    = "peer.key"     // the first key is sent, and all are accepted
	APIKeys     = "api.keys"     // one line per API key
	OperatorKey = "operator.key" // the key in APIKeys that tidalctl sends
	Settings    = "tidal.yaml"

	manifestFile = api.ManifestFile
)

// Files returns a bundle's file names in installation order. The order ensures that a host trusts a CA before
// presenting a certificate from it, and accepts a key before sending it.
func Files() []string {
	return []string{Authorities, Certificate, PeerKeys, APIKeys, OperatorKey, Settings}
}

// SharedFiles returns the Files that are the same for all members.
func SharedFiles() []string {
	return slices.DeleteFunc(Files(), func(name string) bool { return name == Certificate })
}

const (
	// version is the manifest version that this program writes, and the newest that it reads. Unknown fields
	// are ignored.
	version = 2
	// maxBytes limits a bundle's decompressed size.
	maxBytes = 8 << 20
)

// Manifest describes a bundle, and identifies the cluster and member that it belongs to.
type Manifest struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"` // the name that was given to init
	// Origin is a random id that distinguishes two runs of init with the same name.
	Origin string `json:"origin"`
	// Serial increases each time the cluster's bundles are written.
	Serial uint64 `json:"serial"`
	edition.Lineage
	// Inferred is set if the manifest had no edition, so Convert derived one from its files.
	Inferred bool `json:"-"`

	Member Member `json:"member"`
	// Joins is set if tidal.yaml does not declare the member, so that it waits for "tidalctl join".
	Joins bool `json:"joins,omitempty"`
	// Seed is another member's endpoint, which messages suggest as the seed for joining.
	Seed string `json:"seed,omitempty"`
	// Seeds lists the other members' endpoints, starting with Seed. They are the default seeds for a join.
	Seeds []string `json:"seeds,omitempty"`
	// CreateUntil is the deadline until which a member's first start on a host may bootstrap the cluster.
	CreateUntil time.Time `json:"create_until"`
	// Sums holds each file's SHA-256, which the host uses to detect local edits.
	Sums map[string]string `json:"sums"`
	// SettingsSum is a hash of the settings' values, excluding the member list.
	SettingsSum string `json:"settings_sum,omitempty"`
	// Spare is set if the cluster directory lacks the certificate that the member is using. The host then
	// keeps its own certificate, and installs the bundle's, if there is one, only when it has no valid
	// certificate.
	Spare bool `json:"spare,omitempty"`
	// List is a topology file that contains only the list of members that would bootstrap a new cluster.
	// Unlike tidal.yaml, it includes members that were added later.
	List string `json:"list,omitempty"`
	// LifetimeHours is how long a new certificate is valid.
	LifetimeHours int64 `json:"lifetime_hours,omitempty"`
	Traits

	// Revoked lists the ids of the grants that the cluster has revoked, oldest first. A host adds the
	// revocations that it has seen itself.
	Revoked []string `json:"revoked,omitempty"`
}

// Traits holds the cluster metadata that is not in any of its files. Every bundle carries it, so that the
// cluster directory can be rebuilt from any host.
type Traits struct {
	// Later lists the members that were added after init. They wait for "tidalctl join", so tidal.yaml on the
	// hosts omits them.
	Later []string `json:"later,omitempty"`
	// Removals records the members that have left the cluster, so that an older member list cannot bring them
	// back.
	Removals Removals `json:"removals,omitempty"`
	// Names lists the additional host names and IP addresses (SANs) in every member's certificate.
	Names []string `json:"names,omitempty"`
	// Adopted holds the Sums of the original files of a cluster that was set up by hand, whose hosts keep
	// their own paths. It is nil for a cluster created by init.
	Adopted map[string]string `json:"adopted,omitempty"`
	// FormerSettings is the SHA-256 of the tidal.yaml that hosts had before their first edition. It is kept
	// for as long as the settings' values are unchanged.
	FormerSettings string `json:"former_settings,omitempty"`
	// Absorbed identifies the host edits that have been merged into the cluster directory, and that a bundle
	// may therefore overwrite.
	Absorbed []string `json:"absorbed,omitempty"`
	// ReplacedCertificates lists the fingerprints of recent certificates that were replaced deliberately. A
	// host replaces such a certificate even with one that is older and expires sooner.
	ReplacedCertificates []string `json:"replaced_certificates,omitempty"`
}

// Bundle is a bundle's manifest and files, held in memory.
type Bundle struct {
	Manifest
	Files map[string][]byte // keyed by file name
}

// Seal fills in Version, Sums and SettingsSum from the files.
func (b *Bundle) Seal() {
	b.Version = version
	b.Sums = map[string]string{}
	for _, name := range Files() {
		b.Sums[name] = sum(b.Files[name])
	}
	b.SettingsSum = sum(memberlist.Rest(b.Files[Settings]))
}

// Edited returns the names of b's shared files that do not match its manifest.
func (b *Bundle) Edited() (names []string) {
	for _, name := range SharedFiles() {
		sameValues := name == Settings && b.SettingsSum == sum(memberlist.Rest(b.Files[name]))
		if b.Sums[name] != sum(b.Files[name]) && !sameValues {
			names = append(names, name)
		}
	}
	return names
}

// Edits returns an id for each Edited file, in the form used by Absorbed.
func (b *Bundle) Edits() (edits []string) {
	for _, name := range b.Edited() {
		edits = append(edits, b.editOf(b.Files[name]))
	}
	return edits
}

// EditOfComments returns the Absorbed id of an edit to a host's settings that changed no values, or an empty
// string if there is no such edit. Edited omits such a file, but the host still refuses to replace it.
func (b *Bundle) EditOfComments() string {
	if b.Sums[Settings] == sum(b.Files[Settings]) || slices.Contains(b.Edited(), Settings) {
		return ""
	}
	return b.editOf(b.Files[Settings])
}

// editOf returns the id of an edit that resulted in content. The id includes the edition, because the same
// edit may be made again later for a different reason.
func (m Manifest) editOf(content []byte) string { return m.Edition + ":" + sum(content)[:16] }

func (b *Bundle) clone() *Bundle {
	c := &Bundle{Manifest: b.Manifest, Files: maps.Clone(b.Files)}
	c.Sums = maps.Clone(b.Sums)
	return c
}

// Encode seals the bundle, and returns the archive.
func (b *Bundle) Encode() ([]byte, error) {
	b.Seal()

	var out bytes.Buffer
	compressed := gzip.NewWriter(&out)
	archive := tar.NewWriter(compressed)
	add := func(name string, content []byte) error {
		header := &tar.Header{Name: name, Mode: 0o600, Size: int64(len(content)), ModTime: time.Now()}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		_, err := archive.Write(content)
		return err
	}

	manifest, err := b.encode()
	errs := []error{err, add(manifestFile, manifest)}
	for _, name := range Files() {
		errs = append(errs, add(name, b.Files[name]))
	}
	errs = append(errs, archive.Close(), compressed.Close())
	return out.Bytes(), errors.Join(errs...)
}

// Read reads a bundle and checks that it is complete. Its errors never quote file contents.
func Read(r io.Reader) (*Bundle, error) {
	files, err := unpack(r)
	if err != nil {
		return nil, fmt.Errorf("it is not a tidalctl bundle, or the copy is corrupt: %w", err)
	}

	manifest, err := DecodeManifest(files[manifestFile])
	if err != nil {
		return nil, err
	}
	for _, name := range Files() {
		if manifest.Sums[name] != sum(files[name]) {
			return nil, fmt.Errorf("its %s is missing or was changed; make changes in the cluster directory, and run tidalctl bundle write", name)
		}
	}

	delete(files, manifestFile)
	return &Bundle{Manifest: manifest, Files: files}, nil
}

// unpack extracts the manifest and the bundle files from the archive in r, ignoring anything else.
func unpack(r io.Reader) (map[string][]byte, error) {
	compressed, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}

	// gzip verifies its checksum only at the end of the stream, which a tar reader never reaches.
	content, err := io.ReadAll(io.LimitReader(compressed, maxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxBytes {
		return nil, fmt.Errorf("it is larger than %d bytes", maxBytes)
	}

	files := map[string][]byte{}
	archive := tar.NewReader(bytes.NewReader(content))
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if header.Name != manifestFile && !slices.Contains(Files(), header.Name) {
			continue
		}

		files[header.Name], err = io.ReadAll(io.LimitReader(archive, maxBytes))
		if err != nil {
			return nil, err
		}
	}
}

func (m Manifest) encode() ([]byte, error) {
	text, err := json.MarshalIndent(m.asWritten(), "", "  ")
	return append(text, '\n'), err
}

// DecodeManifest parses the api.ManifestFile from a bundle or a host, converting it if an earlier release
// wrote it.
func DecodeManifest(text []byte) (m Manifest, err error) {
	if err := json.Unmarshal(text, &m); err != nil {
		return m, fmt.Errorf("%s is missing or corrupt: %w", manifestFile, err)
	}
	if m.Version > version {
		return m, fmt.Errorf("%s has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", manifestFile, m.Version, version)
	}
	if err := errors.Join(CheckName("cluster", m.Cluster), m.Member.Check()); err != nil {
		return m, fmt.Errorf("%s: %w", manifestFile, err)
	}

	m.Convert()
	return m, nil
}

func sum(content []byte) string {
	digest := sha256.Sum256(content)
	return hex.EncodeToString(digest[:])
}
