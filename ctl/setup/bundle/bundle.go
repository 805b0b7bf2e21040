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
	"slices"
	"time"
)

// The files of a bundle. They have the same names on the host.
const (
	Authorities = "ca.pem"       // every authority that the members trust
	Certificate = "member.pem"   // the chain and its private key, in one file so that one rename replaces both
	PeerKeys    = "peer.key"     // the first key is sent, and all are accepted
	APIKeys     = "api.keys"     // a line for each client
	OperatorKey = "operator.key" // the key in APIKeys that tidalctl sends
	Settings    = "tidal.yaml"

	manifestFile = "member.json"
)

// Files returns the files of a bundle in the order of their installation: the host trusts an authority before it shows a
// certificate of that authority, and accepts a key before it sends that key.
func Files() []string {
	return []string{Authorities, Certificate, PeerKeys, APIKeys, OperatorKey, Settings}
}

const (
	// version is the newest version of the manifest that this program reads.
	version = 1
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
}

// Bundle is the content of a bundle.
type Bundle struct {
	Manifest
	Files map[string][]byte // by the names in Files
}

// Encode returns the archive. It fills in Version and Sums.
func (b *Bundle) Encode() ([]byte, error) {
	b.Version = version
	b.Sums = map[string]string{}
	for _, name := range Files() {
		b.Sums[name] = sum(b.Files[name])
	}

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
		return nil, fmt.Errorf("it is not a bundle of tidalctl, or the copy is damaged: %w", err)
	}

	manifest, err := decodeManifest(files[manifestFile])
	if err != nil {
		return nil, err
	}
	for _, name := range Files() {
		if manifest.Sums[name] != sum(files[name]) {
			return nil, fmt.Errorf("its %s is missing or was changed; make changes in the directory of init, and run tidalctl bundle write", name)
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
		return nil, fmt.Errorf("it has more than %d bytes", maxBytes)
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
	text, err := json.MarshalIndent(m, "", "  ")
	return append(text, '\n'), err
}

func decodeManifest(text []byte) (m Manifest, err error) {
	if err := json.Unmarshal(text, &m); err != nil {
		return m, fmt.Errorf("%s is missing or damaged: %w", manifestFile, err)
	}
	if m.Version > version {
		return m, fmt.Errorf("%s has version %d, and this tidalctl reads up to %d; upgrade tidalctl", manifestFile, m.Version, version)
	}
	if err := errors.Join(CheckName("cluster", m.Cluster), m.Member.check()); err != nil {
		return m, fmt.Errorf("%s: %w", manifestFile, err)
	}
	return m, nil
}

func sum(content []byte) string {
	digest := sha256.Sum256(content)
	return hex.EncodeToString(digest[:])
}
