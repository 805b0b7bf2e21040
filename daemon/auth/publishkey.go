package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// publishPrefix begins keys for publishing, and the names that they have in requests between members.
const publishPrefix = "publish:"

// PublishKey returns a key that allows only to publish events of the clusters whose names match pattern. It is an HMAC of
// the pattern with the key that members show, who therefore need not store it. It is valid for as long as they accept that.
func (p *PeerKeys) PublishKey(pattern string) string {
	encode := base64.RawURLEncoding.EncodeToString
	return publishPrefix + encode([]byte(pattern)) + "." + encode(publishSum(p.Shown(), pattern))
}

// publishSum is 128 bits long.
func publishSum(secret, pattern string) []byte {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("tidal publish 1 " + pattern)) // never fails
	return mac.Sum(nil)[:16]
}

// FindPublisher returns who shows a key of PublishKey. Without peer keys there are no such keys.
func (p *PeerKeys) FindPublisher(key string) (Principal, bool) {
	encoded, sum, _ := strings.Cut(strings.TrimPrefix(key, publishPrefix), ".")
	pattern, err := base64.RawURLEncoding.DecodeString(encoded)
	have, bad := base64.RawURLEncoding.DecodeString(sum)
	if p == nil || err != nil || bad != nil || !strings.HasPrefix(key, publishPrefix) {
		return Principal{}, false
	}
	for _, secret := range *p.now.Load() {
		if hmac.Equal(have, publishSum(secret, string(pattern))) {
			p.confirm()
			return Principal{Name: publishPrefix + string(pattern), Roles: []Role{Publish}}, true
		}
	}
	return Principal{}, false
}

// MayPublish returns the pattern that limits the API key called name; false: it is not limited.
func MayPublish(name string) (pattern string, limited bool) {
	return strings.CutPrefix(name, publishPrefix)
}

// ReadPassword reads a file that contains only a password.
func ReadPassword(path string) (string, error) {
	b, err := readSecret(path, maxSecretBytes)
	return strings.TrimRight(string(keyfile.Decode(b)), "\r\n"), err
}

// ReadAPIKey reads the key that this member shows another cluster. The file contains only the key.
func ReadAPIKey(path string) (string, error) {
	b, err := readSecret(path, maxSecretBytes)
	if err != nil {
		return "", err
	}
	key := keyfile.ClientKey(b)
	if err := checkKey(key); err != nil {
		return "", &FileError{Path: path, Detail: err.Error()}
	}
	return key, nil
}
