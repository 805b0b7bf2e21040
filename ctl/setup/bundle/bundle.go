// Package bundle is the file that carries the settings and credentials of one member to its host, and the directory into which
// the host unpacks it.
//
// A bundle is a gzipped tar archive of a manifest and the files in Files. It has secrets, but never the key of the authority.
//
// Callers: package setup writes bundles, the commands "start" and "bundle install" unpack them, and package ctl finds the member
// on this machine with Locate.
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

	"github.com/tidaldb/tidal/ctl/setup/edition"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
	"github.com/tidaldb/tidal/daemon/api"
)

// The files of a bundle. They have the same names on the host.
const (
	Authorities = "ca.pem"       // every authority that the members trust
	Certificate = "member.pem"   // the chain and its private key, in one file so that one rename replaces both
	PeerKeys    = "peer.key"     // the first key is sent, and all are accepted
	APIKeys     = "api.keys"     // a line for each client
	OperatorKey = "operator.key" // the key in APIKeys that tidalctl sends
	Settings    = "tidal.yaml"

	manifestFile = api.ManifestFile
)

// Files returns the files of a bundle in the order of their installation: the host trusts an authority before it shows a
// certificate of that authority, and accepts a key before it sends that key.
func Files() []string {
	return []string{Authorities, Certificate, PeerKeys, APIKeys, OperatorKey, Settings}
}

// SharedFiles returns the Files that are the same for all members.
func SharedFiles() []string {
	return slices.DeleteFunc(Files(), func(name string) bool { return name == Certificate })
}

const (
	// versionWhole is the version of a manifest that every release reads. They ignore the fields that they do not know.
	versionWhole = 1
	// version is the newest version that this program reads. It marks a bundle without a certificate, with which an earlier release
	// would overwrite that of the host.
	version = 2
	// maxBytes bounds a bundle after decompression.
	maxBytes = 8 << 20
)

// Manifest says whose bundle this is.
type Manifest struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"` // the name that was given to init
	// Origin is random, and tells apart two runs of init with the same name.
	Origin string `json:"origin"`
	// Serial grows each time that the bundles of the cluster are written.
	Serial uint64 `json:"serial"`
	edition.Lineage
	// Inferred is set if the manifest had no edition, and Convert has given it one.
	Inferred bool `json:"-"`

	Member Member `json:"member"`
	// Joins is set if tidal.yaml does not declare the member, so that it waits for "tidalctl join".
	Joins bool `json:"joins,omitempty"`
	// Seed is the endpoint of another member, which messages suggest for the join.
	Seed string `json:"seed,omitempty"`
	// Seeds are the endpoints of the other members, which a join uses unless it is given one. They begin with Seed.
	Seeds []string `json:"seeds,omitempty"`
	// CreateUntil ends the time in which the first start on a host lets the member create the cluster.
	CreateUntil time.Time `json:"create_until"`
	// Sums has the SHA-256 of each file. The host uses them to recognize the files that were edited there.
	Sums map[string]string `json:"sums"`
	// SettingsSum identifies the values of the settings, without the list of members.
	SettingsSum string `json:"settings_sum,omitempty"`
	// Spare is set if the operator's directory does not have the certificate that the member uses. The host then keeps its own, and
	// takes that of the bundle, which may be absent, only if it has no valid one.
	Spare bool `json:"spare,omitempty"`
	// List is a topology file with only the members that would begin a new cluster. Unlike tidal.yaml, it has those that were added later.
	List string `json:"list,omitempty"`
	// LifetimeHours is how long a new certificate is valid.
	LifetimeHours int64 `json:"lifetime_hours,omitempty"`
	Traits

	// Revoked has the ids of the grants that the cluster has revoked, the oldest first. A host adds those that it has seen itself.
	Revoked []string `json:"revoked,omitempty"`
}

// Traits are the facts about a cluster that are in none of its files. Every bundle has them, so that the files of any host can replace
// the operator's directory.
type Traits struct {
	// Later has the members that were added after init. They wait for "tidalctl join", so tidal.yaml on the hosts does not list them.
	Later []string `json:"later,omitempty"`
	// Names are the host names and the IP addresses for which the certificates of all members are valid, beside their own.
	Names []string `json:"names,omitempty"`
	// Adopted has the Sums of the files with which the cluster was set up by hand; nil: init has made it. The hosts of such a cluster
	// keep their own paths.
	Adopted map[string]string `json:"adopted,omitempty"`
	// FormerSettings is the SHA-256 of the tidal.yaml that hosts had before their first edition, as long as it has the same values.
	FormerSettings string `json:"former_settings,omitempty"`
	// Absorbed names the files that were edited on a host, and from which the directory was then refreshed. That host may give them up.
	Absorbed []string `json:"absorbed,omitempty"`
	// ReplacedCertificates has the fingerprints of the last certificates that were replaced on purpose. A host gives up one of those even
	// for a certificate that is older and ends sooner.
	ReplacedCertificates []string `json:"replaced_certificates,omitempty"`
}

// Bundle is the content of a bundle.
type Bundle struct {
	Manifest
	Files map[string][]byte // by the names in Files
}

// Seal fills in Version, Sums and SettingsSum from the files.
func (b *Bundle) Seal() {
	b.Version = versionWhole
	if len(b.Files[Certificate]) == 0 {
		b.Version = version
	}

	b.Sums = map[string]string{}
	for _, name := range Files() {
		b.Sums[name] = sum(b.Files[name])
	}
	b.SettingsSum = sum(memberlist.Rest(b.Files[Settings]))
}

// Edited returns the shared files of b that do not have the content which its manifest names.
func (b *Bundle) Edited() (names []string) {
	for _, name := range SharedFiles() {
		sameValues := name == Settings && b.SettingsSum == sum(memberlist.Rest(b.Files[name]))
		if b.Sums[name] != sum(b.Files[name]) && !sameValues {
			names = append(names, name)
		}
	}
	return names
}

// Edits returns the names under which Absorbed has the Edited files of a host.
func (b *Bundle) Edits() (edits []string) {
	for _, name := range b.Edited() {
		edits = append(edits, b.editOf(b.Files[name]))
	}
	return edits
}

// EditOfComments returns the name under which Absorbed has the settings of a host, if an edit has changed none of their values;
// otherwise it is empty. Edited leaves such a file out, but the host refuses to replace it.
func (b *Bundle) EditOfComments() string {
	if b.Sums[Settings] == sum(b.Files[Settings]) || slices.Contains(b.Edited(), Settings) {
		return ""
	}
	return b.editOf(b.Files[Settings])
}

// editOf names the edit of a file. It has the edition, because the same edit may be made again later, for another reason.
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

// Read reads a bundle, and checks that it is complete. Its errors contain nothing of the files.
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

// unpack returns the files of an archive that belong in a bundle.
func unpack(r io.Reader) (map[string][]byte, error) {
	compressed, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}

	// The checksum of gzip is only verified at the end of the stream, which a reader of tar does not reach.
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

// DecodeManifest reads the file api.ManifestFile of a bundle or a host, and converts that of an earlier release.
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
