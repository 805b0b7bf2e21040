package setup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Truth is a cluster's configuration, as reconstructed from copies of its hosts' files.
type Truth struct {
	// Bundle holds the shared files. Its lineage includes every host's edition.
	*bundle.Bundle
	// Merged is set if the hosts had diverged.
	Merged bool
	// Notes holds messages about the result for the operator.
	Notes []string

	revokedNow   []string   // the ids of the grants that the latest editions list as revoked
	certificates [][]byte   // the hosts' certificates
	generated    *Authority // for a cluster that was set up without TLS
}

// Combine returns the files from the source with the latest edition. If two sources have diverged, it keeps
// only the credentials that both accept, because either side's change may have been a revocation.
func Combine(name string, sources []Source, now time.Time) (*Truth, error) {
	t := &Truth{}
	for _, s := range sources {
		if s.Origin != sources[0].Origin {
			return nil, fmt.Errorf("%s and %s are from different clusters, or only one of them has a bundle", sources[0].Path, s.Path)
		}
		t.certificates = append(t.certificates, s.Files[bundle.Certificate])
	}

	latest := latestOf(sources)
	first := latest[0]
	t.Bundle = &bundle.Bundle{Manifest: first.Manifest, Files: maps.Clone(first.Files)}
	t.Revoked = nil
	for _, s := range sources {
		t.Revoked = append(t.Revoked, s.Revoked...)
	}

	// A key that was revoked and then deliberately reinstated is still on the lists of earlier editions.
	for _, s := range Heads(sources) {
		t.revokedNow = append(t.revokedNow, s.Revoked...)
	}
	if t.Origin == "" {
		return t, t.adopt(name, now)
	}

	var others []edition.Lineage
	for _, s := range sources {
		others = append(others, s.Lineage)
	}
	t.Lineage = first.After(others...)
	t.Inferred = false

	for _, s := range latest {
		t.Absorbed = union(t.Absorbed, s.Absorbed, s.Edits())
		t.Removals = t.Removals.Merge(s.Removals...)
	}
	if edited := first.Edited(); len(edited) > 0 {
		t.Lineage = t.Next()
		t.Notes = append(t.Notes, fmt.Sprintf("%s was edited on that host, and the next bundles will carry the edit to all hosts", strings.Join(edited, " and ")))
		if slices.Contains(edited, bundle.Settings) {
			t.FormerSettings = ""
		}
	}
	if len(latest) == 1 {
		return t, nil
	}

	t.Merged = true
	t.Lineage = t.Next()
	t.Notes = append(t.Notes, "the hosts have changes that were made independently of each other; the directory has the settings of "+first.Path+
		", and only the credentials that all of them accept; install its bundles on all hosts")
	return t, t.intersect(latest[1:])
}

// Heads returns the sources whose edition no other source replaces.
func Heads(sources []Source) []Source {
	return slices.DeleteFunc(slices.Clone(sources), func(s Source) bool {
		return slices.ContainsFunc(sources, func(other Source) bool { return slices.Contains(other.Replaces, s.Edition) })
	})
}

// DropRevoked removes the API keys and roles that the hosts have recorded as revoked, such as a key that was
// restored on a host by hand.
func (t *Truth) DropRevoked() {
	keys := credential.KeyFileOf(t.Files[bundle.APIKeys])
	if valid := keys.Without(t.revokedNow); valid != keys {
		t.Files[bundle.APIKeys] = []byte(valid)
		t.Lineage = t.Next()
	}
}

// Reinstated returns the credentials in the files that the hosts have recorded as revoked. After DropRevoked,
// these are peer keys and CAs, which members may depend on and which therefore cannot simply be removed.
func (t *Truth) Reinstated() []credential.Grant {
	return credential.Among(t.Credentials().CredentialsBeyond(credential.Set{}), t.revokedNow)
}

// latestOf returns one source for each edition that no other source replaces, plus any sources with local
// edits, in descending serial number order.
func latestOf(sources []Source) (latest []Source) {
	sorted := slices.Clone(sources)
	slices.SortStableFunc(sorted, func(a, b Source) int { return cmp.Compare(b.Serial, a.Serial) })
	if sorted[0].Origin == "" {
		return sorted[:1]
	}

	for _, s := range sorted {
		replaced := slices.ContainsFunc(sorted, func(other Source) bool {
			earlier := s.Inferred && s.Serial < other.Earlier
			return other.Edition != s.Edition && (other.Knows(s.Edition) || earlier)
		})
		listed := slices.ContainsFunc(latest, func(other Source) bool { return other.Edition == s.Edition && len(other.Edited()) == 0 })

		// A local edit to the credentials may be a revocation that no edition records.
		edited := slices.ContainsFunc(s.Edited(), func(name string) bool { return name != bundle.Settings })
		if edited || !replaced && !listed {
			latest = append(latest, s)
		}
	}

	// An earlier version's editions are content hashes, so two of them can replace each other.
	if len(latest) == 0 {
		return sorted[:1]
	}
	return latest
}

func (t *Truth) intersect(others []Source) error {
	authorities := certificatesIn(t.Files[bundle.Authorities])
	peerKeys := slices.Collect(slices.Chunk(t.Files[bundle.PeerKeys], auth.PeerKeyBytes))
	apiKeys := credential.KeyFileOf(t.Files[bundle.APIKeys])
	operatorKeys := [][]byte{t.Files[bundle.OperatorKey]}

	for _, s := range others {
		theirs := certificatesIn(s.Files[bundle.Authorities])
		authorities = slices.DeleteFunc(authorities, func(c *x509.Certificate) bool { return !slices.ContainsFunc(theirs, c.Equal) })
		peerKeys = slices.DeleteFunc(peerKeys, func(key []byte) bool { return !bytes.Contains(s.Files[bundle.PeerKeys], key) })
		theirKeys := credential.KeyFileOf(s.Files[bundle.APIKeys])
		apiKeys = apiKeys.Intersect(theirKeys).WithFormersOf(theirKeys)
		operatorKeys = append(operatorKeys, s.Files[bundle.OperatorKey])
	}

	accepted := slices.IndexFunc(operatorKeys, func(key []byte) bool { return apiKeys.Has(keyfile.ClientKey(key)) })
	if len(authorities) == 0 || len(peerKeys) == 0 || accepted < 0 {
		return errors.New("the hosts do not all share a CA, a peer key and an operator key; leave out any that are cut off")
	}

	t.Files[bundle.Authorities] = EncodeCertificates(authorities...)
	t.Files[bundle.PeerKeys] = slices.Concat(peerKeys...)
	t.Files[bundle.APIKeys] = []byte(apiKeys)
	t.Files[bundle.OperatorKey] = operatorKeys[accepted]
	return nil
}

// adopt fills in the missing files for a cluster that was set up by hand. Files that its settings do not
// refer to are generated, and remain unused until the settings do.
func (t *Truth) adopt(name string, now time.Time) (err error) {
	t.Adopted = maps.Clone(t.Sums)
	t.CreateUntil = time.Unix(0, 0).UTC()

	// Two operators who adopt the same cluster get the same origin, so that the hosts can compare their editions.
	digest := sha256.Sum256([]byte("tidal origin 1 " + t.Sums[bundle.Authorities] + t.Sums[bundle.PeerKeys]))
	t.Origin = hex.EncodeToString(digest[:16])

	if t.Files[bundle.PeerKeys] == nil {
		t.Files[bundle.PeerKeys] = NewPeerKey()
	}
	if t.Files[bundle.Authorities] == nil {
		t.generated, err = NewAuthority(name, now)
		if err != nil {
			return err
		}
		t.Files[bundle.Authorities] = t.generated.Trust()
	}

	// The CA's key must not reach the other hosts.
	if bytes.Contains(keyfile.Text(t.Files[bundle.Authorities]), []byte("PRIVATE KEY")) {
		t.Files[bundle.Authorities] = EncodeCertificates(certificatesIn(t.Files[bundle.Authorities])...)
	}

	// Like the origin, the first edition is derived from the files. The bundles then carry it as a regular
	// edition.
	t.Seal()
	t.Convert()
	t.Inferred = false
	return nil
}
