package forward

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const (
	minSecretBytes = 24 // as Standard Webhooks requires
	// maxSettingsBytes limits the size of a secret or header file, so that a wrong path causes an error
	// instead of exhausting memory.
	maxSettingsBytes = 64 << 10
)

// signer signs content, which has the form "id.timestamp.body", and returns one entry of the
// webhook-signature header.
type signer func(content []byte) string

// settingsFile is a file with secrets or headers. It is read for each request, so that it can be replaced at any time.
type settingsFile struct {
	path string
	pipe []byte // cached contents of a pipe, such as a shell's <(…), which can only be read once
}

// read returns the file's contents, without the byte order mark that Windows editors add.
func (s *settingsFile) read() ([]byte, error) {
	if s.pipe != nil {
		return s.pipe, nil
	}
	content, err := keyfile.ReadSecret(s.path, maxSettingsBytes)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(s.path); err == nil && !info.Mode().IsRegular() {
		s.pipe = content
	}
	return content, nil
}

var (
	// keyLine matches a line of keys in Standard Webhooks format, optionally quoted or written as a .env
	// assignment.
	keyLine = regexp.MustCompile(`^(?:export\s+)?(?:\w+\s*=\s*)?["']?(wh(?:sec|sk|pk)_[^#]*?)["']?\s*(?:#.*)?$`)
	// wrappedLine matches a key that openssl or base64 has wrapped at 64 or 76 characters.
	wrappedLine = regexp.MustCompile(`^wh(?:sec|sk)_(?:[A-Za-z0-9+/]{64}|[A-Za-z0-9+/]{76})+$`)
	base64Line  = regexp.MustCompile(`^[A-Za-z0-9+/]*=*$`)
)

// parseKeys returns a signer for each key in content. Its errors never quote the content.
func parseKeys(content []byte) ([]signer, error) {
	content = bytes.TrimSpace(content)
	if bytes.HasPrefix(content, []byte("-----BEGIN ")) {
		return parsePEM(content)
	}
	lines := strings.Split(string(content), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	signers, err := parseKeyLines(lines)
	if slices.ContainsFunc(lines, keyLine.MatchString) {
		return signers, err
	}
	// A file without a key prefix is a single secret of arbitrary bytes. If its lines are valid secrets too,
	// we cannot tell which one the receiver uses, so we sign with all of them. Extra signatures do no harm.
	whole, err := symmetric(content)
	if err != nil {
		return nil, err
	}
	if len(lines) == 1 || !utf8.Valid(content) {
		signers = nil
	}
	return append([]signer{whole}, signers...), nil
}

// parseKeyLines parses lines that contain prefixed keys or a plain secret, skipping comments and blank lines.
func parseKeyLines(lines []string) ([]signer, error) {
	var signers []signer
	for i := 0; i < len(lines); i++ {
		line, number := lines[i], i+1
		if line == "" || line[0] == '#' {
			continue
		}
		for wrappedLine.MatchString(line) && i+1 < len(lines) && lines[i+1] != "" && base64Line.MatchString(lines[i+1]) {
			i++
			line += lines[i]
		}
		keys := []string{line}
		if m := keyLine.FindStringSubmatch(line); m != nil {
			keys = strings.Fields(m[1])
		}
		for _, key := range keys {
			s, err := parseKey(key)
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", number, err)
			}
			signers = append(signers, s)
		}
	}
	return signers, nil
}

// parseKey reads whsec_…, whsk_… or a plain secret.
func parseKey(text string) (signer, error) {
	prefix, encoded, _ := strings.Cut(text, "_")
	switch prefix {
	case "whpk":
		return nil, errors.New("whpk_ is the public key, which is for the receiver; expected the secret key, whsk_")
	case "whsec", "whsk":
	default:
		return symmetric([]byte(text))
	}
	key, err := base64.RawStdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(encoded, "=")))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the text after %s_ is not base64", prefix)
	case prefix == "whsec":
		return symmetric(key)
	case len(key) != ed25519.SeedSize && len(key) != ed25519.PrivateKeySize:
		return nil, fmt.Errorf("the key after whsk_ has %d bytes, expected %d or %d", len(key), ed25519.SeedSize, ed25519.PrivateKeySize)
	}
	private := ed25519.NewKeyFromSeed(key[:ed25519.SeedSize])
	if !bytes.HasPrefix(private, key) {
		return nil, errors.New("the second half of the key after whsk_ is not the public key of its first half")
	}
	return asymmetric(private), nil
}

// parsePEM reads Ed25519 keys as openssl genpkey writes them.
func parsePEM(content []byte) ([]signer, error) {
	var signers []signer
	for len(content) > 0 {
		block, rest := pem.Decode(content)
		if block == nil {
			return nil, errors.New("it contains text that is not PEM; keys in another format need a separate file")
		}
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		private, ok := key.(ed25519.PrivateKey)
		if err != nil || !ok {
			return nil, errors.New("it contains a PEM block that is not an unencrypted Ed25519 private key in PKCS #8")
		}
		signers, content = append(signers, asymmetric(private)), bytes.TrimSpace(rest)
	}
	return signers, nil
}

func symmetric(secret []byte) (signer, error) {
	if len(secret) < minSecretBytes {
		return nil, fmt.Errorf("the secret has %d bytes, expected at least %d", len(secret), minSecretBytes)
	}
	return func(content []byte) string {
		mac := hmac.New(sha256.New, secret)
		mac.Write(content)
		return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}, nil
}

func asymmetric(key ed25519.PrivateKey) signer {
	return func(content []byte) string {
		return "v1a," + base64.StdEncoding.EncodeToString(ed25519.Sign(key, content))
	}
}

// sign returns the value of the webhook-signature header, with an entry for each key that is currently in
// files.
func sign(files []*settingsFile, id, timestamp string, body []byte) (string, error) {
	content := append([]byte(id+"."+timestamp+"."), body...)
	var entries []string
	for _, file := range files {
		text, err := file.read()
		if err != nil {
			return "", fmt.Errorf("--secret-file: %w", err)
		}
		signers, err := parseKeys(text)
		if err != nil {
			return "", fmt.Errorf("--secret-file %s: %w", file.path, err)
		}
		for _, s := range signers {
			entries = append(entries, s(content))
		}
	}
	return strings.Join(entries, " "), nil
}
