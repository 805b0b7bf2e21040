package operator

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

// The peer keys.
const (
	rightKey   = "0123456789abcdef0123456789abcdef"
	wrongKey   = "fedcba9876543210fedcba9876543210"
	rotatedKey = "00112233445566778899aabbccddeeff"
)

// apiKey is the key of all clients of a secure cluster.
const apiKey = "5f0c1d9a7b3e48c2a6d1e9f04b7c83a25f0c1d9a7b3e48c2a6d1e9f04b7c83a2"

// The key of an application that is limited to limitedCollections.
const (
	limitedKeyName = "blog"
	limitedKey     = "8d2e6b1f40a97c35e1b08f6d2a4c97538d2e6b1f40a97c35e1b08f6d2a4c9753"
)

// analystKey may read every collection, and is not the consumer of any change feed.
const analystKey = "c41a7e90d35b28f6a0e7c9134d8b5f62c41a7e90d35b28f6a0e7c9134d8b5f62"

// certificateLifetime is long enough that doctor does not recommend renewal.
const certificateLifetime = 365 * 24 * time.Hour

// credentials holds the keys and certificates for a secure cluster. The zero value is for an unsecured
// cluster.
type credentials struct {
	settings  string // the member settings that follow the peer key in the auth section
	tokenFile string
	// limitedTokenFile contains limitedKey. Only a cluster with Incident.Keys has it.
	limitedTokenFile string
	// backupTokenFile contains the key with only the backup role, of backupGeneration. The same clusters have it.
	backupTokenFile  string
	backupGeneration int
	tls              *tls.Config
}

// createCredentials makes an API key, and a certificate for all machines.
func (c *cluster) createCredentials() credentials {
	var hosts []string
	for _, m := range slices.Concat(c.machines, c.spares) {
		for _, addr := range []string{m.HTTP, m.GRPC} {
			host, _, err := net.SplitHostPort(addr)
			if err != nil {
				c.t.Fatal(err)
			}
			hosts = append(hosts, host)
		}
	}
	authority := authtest.NewLastingCA(c.t, c.dir, "ca", certificateLifetime)
	certFile, keyFile := filepath.Join(c.dir, "member.pem"), filepath.Join(c.dir, "member.key")
	authority.Issue(certFile, keyFile, certificateLifetime, hosts...)

	pem, err := os.ReadFile(authority.File)
	if err != nil {
		c.t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)

	apiKeys := c.write("api.keys", "on-call read,write,operate "+apiKey+"\n")
	return credentials{
		settings:  fmt.Sprintf("  key_file: %q\ntls: {cert_file: %q, key_file: %q, ca_file: %q}\n", apiKeys, certFile, keyFile, authority.File),
		tokenFile: c.write("on-call.key", apiKey),
		// The operator opens a connection for each request, and resumed sessions make that cheaper.
		tls: &tls.Config{RootCAs: roots, ClientSessionCache: tls.NewLRUClientSessionCache(0), CurvePreferences: []tls.CurveID{tls.X25519}},
	}
}

// createKeys makes the API keys: one with all roles, one limited to limitedCollections, a read-only one, and one for backup agents.
func (c *cluster) createKeys() credentials {
	return credentials{
		settings:         fmt.Sprintf("  key_file: %q\n", c.writeAPIKeys(0)),
		tokenFile:        c.write("on-call.key", apiKey),
		limitedTokenFile: c.write("blog.key", limitedKey),
		backupTokenFile:  c.writeBackupKey(0),
	}
}

// writeAPIKeys writes the members' key file with the given generations of the agents' key, and returns its path.
func (c *cluster) writeAPIKeys(generations ...int) string {
	var roles []string
	for _, collection := range limitedCollections() {
		roles = append(roles, "read:"+collection, "write:"+collection)
	}

	keys := fmt.Sprintf("on-call read,write,operate,backup %s\n%s %s %s\n", apiKey, limitedKeyName, strings.Join(roles, ","), limitedKey)
	keys += fmt.Sprintf("analyst read %s\n", analystKey)
	for _, generation := range generations {
		keys += fmt.Sprintf("backup-%d backup %s\n", generation, backupKey(generation))
	}
	return c.replace("api.keys", keys)
}

// writeBackupKey gives the agents the given generation of their key, and returns the path of its file.
func (c *cluster) writeBackupKey(generation int) string {
	return c.replace("backup.key", backupKey(generation))
}

func backupKey(generation int) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, "backup key ", generation)))
}

// replace is like write, but atomic, for a file that running programs read.
func (c *cluster) replace(name, text string) string {
	path := filepath.Join(c.dir, name)
	if err := os.Rename(c.write(name+".new", text), path); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// writeKey writes the file with the peer keys of a member, and returns its path.
func (c *cluster) writeKey(m *machine) string {
	m.brokenKey = false
	keys := rightKey
	switch {
	case m.wrongKey:
		keys = wrongKey
	case c.rotated && !m.oldKey: // This is the second step of a rotation: the member shows the new key, and accepts both.
		keys = rotatedKey + rightKey
	}
	return c.write(m.name+".key", keys)
}
