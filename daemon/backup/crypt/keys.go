package crypt

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// maxKeysBytes limits the size of a recipients file. A post-quantum recipient takes about 2 kB.
const maxKeysBytes = 1 << 20

// Recipients is a set of age public keys.
type Recipients struct {
	names []string // sorted
	keys  []age.Recipient
	id    [32]byte // the BLAKE3 of names
	// overhead is the size of an empty file in the store. It is constant, because a header has stanzas of fixed sizes.
	overhead int64
}

// ParseRecipients parses the keys in lines, skipping blank lines and comments. It returns nil if there are
// none. Errors never quote a line that might be a secret.
func ParseRecipients(lines []string) (*Recipients, error) {
	r := &Recipients{}
	for _, line := range lines {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#':
		case strings.Contains(strings.ToUpper(line), "AGE-SECRET-KEY-"):
			return nil, errors.New("a recipient is a secret key; expected its public key, which age-keygen -y prints")
		case !strings.HasPrefix(line, "age1"):
			return nil, errors.New("a recipient does not begin with age1; expected a public key from age-keygen, not an SSH key")
		default:
			r.names = append(r.names, line)
		}
	}
	if len(r.names) == 0 {
		return nil, nil
	}
	slices.Sort(r.names)
	r.names = slices.Compact(r.names)
	for _, name := range r.names {
		key, err := age.ParseRecipients(strings.NewReader(name)) //nolint:staticcheck // A store keeps its X25519 recipients for life.
		if err != nil {
			return nil, fmt.Errorf("the recipient %.70q is not a public key from age-keygen; plugin keys are not supported", name)
		}
		r.keys = append(r.keys, key...)
	}
	r.id = blake3.Sum256([]byte(strings.Join(r.names, "\n")))
	empty, err := age.EncryptReader(strings.NewReader(""), r.keys...)
	if err != nil {
		return nil, err
	}
	n, err := io.Copy(io.Discard, empty)
	r.overhead = n + sumBytes
	return r, err
}

// ReadRecipients returns the lines of a recipients file, which must contain at least one key.
func ReadRecipients(path string) ([]string, error) {
	lines, err := readKeys(path)
	if err != nil {
		return nil, err
	}
	r, err := ParseRecipients(lines)
	if err == nil && r == nil {
		err = errors.New("it contains no recipients")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return lines, nil
}

// Names returns the keys, sorted; none for a nil set.
func (r *Recipients) Names() []string {
	if r == nil {
		return nil
	}
	return slices.Clone(r.names)
}

func (r *Recipients) String() string { return listKeys(r.names) }

// listKeys formats keys for a message. X25519 keys are shown in full, and post-quantum keys are truncated.
func listKeys(names []string) string {
	names = slices.Clone(names)
	for i, name := range names {
		if len(name) > 62 {
			names[i] = name[:61] + "…"
		}
	}
	return strings.Join(names, ", ")
}

// Identities holds the secret keys from an identity file.
type Identities struct {
	keys   []age.Identity
	public []string
}

// ReadIdentities reads an identity file written by age-keygen. Errors never quote its contents.
func ReadIdentities(path string) (*Identities, error) {
	lines, err := readKeys(path)
	if err != nil {
		return nil, err
	}
	return ParseIdentities(path, lines)
}

// ReadIdentityLines validates an identity file, and returns its secret keys in the form that ParseIdentities
// accepts.
func ReadIdentityLines(path string) ([]string, error) {
	lines, err := readKeys(path)
	if err != nil {
		return nil, err
	}

	_, err = ParseIdentities(path, lines)
	return lines, err
}

// ParseIdentities parses the lines of an identity file. path is used only in errors, which never quote a key.
func ParseIdentities(path string, lines []string) (*Identities, error) {
	if r, _ := ParseRecipients(lines); r != nil {
		return nil, fmt.Errorf("%s is not an identity file: it contains public keys; expected the secret key file that age-keygen writes", path)
	}
	keys, err := age.ParseIdentities(strings.NewReader(strings.Join(lines, "\n")))
	if err != nil {
		return nil, fmt.Errorf("%s is not an identity file; expected a file written by age-keygen, without a passphrase", path)
	}
	ids := &Identities{keys: keys}
	for _, key := range keys {
		switch key := key.(type) {
		case *age.X25519Identity:
			ids.public = append(ids.public, key.Recipient().String())
		case *age.HybridIdentity:
			ids.public = append(ids.public, key.Recipient().String())
		}
	}
	return ids, nil
}

func (ids *Identities) open(r *Recipients) bool {
	return slices.ContainsFunc(ids.public, func(name string) bool { return slices.Contains(r.names, name) })
}

// readKeys returns the lines of a file that are neither empty nor comments.
func readKeys(path string) ([]string, error) {
	if strings.Contains(strings.ToUpper(path), "AGE-SECRET-KEY-") {
		return nil, errors.New("a secret key was given; expected a file name")
	}
	text, err := keyfile.Read(path, maxKeysBytes)
	if err != nil {
		return nil, err
	}

	var lines []string
	for n, line := range keyfile.Lines(text) {
		if err := keyfile.CheckEncoding(line); err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", path, n, err)
		}
		lines = append(lines, line)
	}
	return lines, nil
}
