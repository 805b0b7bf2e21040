package auth

import (
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
)

const (
	// PeerKeyBytes is the length of a peer key.
	PeerKeyBytes = 32
	// maxPeerKeys bounds the keys in a file. It takes two to replace one.
	maxPeerKeys = 8
)

// PeerKeys are the keys with which members recognise each other. A member shows the first one and accepts all, so that a
// key can be replaced while the members run, one after the other. nil: members have none.
type PeerKeys struct {
	now atomic.Pointer[[]string] // as headers carry them, which cannot carry all bytes
	// confirmed: a caller has shown one of the keys, or a key that was made from one.
	confirmed atomic.Bool
	// offer is a changed file that is not in use, because it contains none of the keys; nil: there is none.
	offer atomic.Pointer[offer]
}

// offer is the content of a key file that is not in use.
type offer struct {
	keys  []string
	shown atomic.Bool // by a caller, which was refused
}

// NewPeerKeys returns keys in the form that headers carry.
func NewPeerKeys(keys ...string) *PeerKeys {
	p := &PeerKeys{}
	p.now.Store(&keys)
	return p
}

// Shown returns the key that this member shows others; empty: members have none.
func (p *PeerKeys) Shown() string {
	if p == nil {
		return ""
	}
	return (*p.now.Load())[0]
}

// Accepts reports whether key, which a caller has shown, is one of the keys.
func (p *PeerKeys) Accepts(key string) bool {
	if p == nil {
		return false
	}
	if p.has(key) {
		p.confirm()
		return true
	}
	if o := p.offer.Load(); o != nil && contains(o.keys, key) {
		o.shown.Store(true)
	}
	return false
}

func (p *PeerKeys) has(key string) bool { return contains(*p.now.Load(), key) }

// confirm records that others rely on the keys. It is called for every message, so it writes only once.
func (p *PeerKeys) confirm() {
	if !p.confirmed.Load() {
		p.confirmed.Store(true)
	}
}

// contains reports whether key is one of keys. It always compares all of them.
func contains(keys []string, key string) bool {
	found := 0
	for _, k := range keys {
		found |= subtle.ConstantTimeCompare([]byte(k), []byte(key))
	}
	return found == 1
}

// replace puts keys into use and reports true, unless that would separate this member from those that it works with.
func (p *PeerKeys) replace(keys []string) bool {
	o := p.offer.Load()
	offered := o != nil && slices.Equal(o.keys, keys)
	if p.confirmed.Load() && !slices.ContainsFunc(keys, p.has) && (!offered || !o.shown.Load()) {
		if !offered {
			p.offer.Store(&offer{keys: keys})
		}
		return false
	}
	p.offer.Store(nil)
	p.now.Store(&keys)
	return true
}

// String keeps the keys out of printed output.
func (p *PeerKeys) String() string { return "peer keys" }

// GoString keeps the keys out of %#v, too.
func (p *PeerKeys) GoString() string { return p.String() }

// PeerKeys reads the file at path and follows it. An empty path means that members have no key.
//
// A changed file must contain one of the keys in use. So a file that was replaced by mistake does not separate the
// members, now or one by one when they restart later: it is reported as any file that cannot be used. There are two
// exceptions, for a member that has started with a wrong key: no caller has ever shown a key in use, or a caller shows a key
// of the changed file.
func (r *Reloader) PeerKeys(path string) (*PeerKeys, error) {
	if path == "" {
		return nil, nil
	}
	p := &PeerKeys{}
	return p, r.watch("peer_keys", []string{path}, func() error {
		keys, err := ReadPeerKeys(path)
		if err != nil {
			p.offer.Store(nil)
			return err
		}
		if !p.replace(keys) {
			return &FileError{Path: path, Detail: "contains none of the peer keys in use; the other members would refuse this one after its next restart. To replace a key, first append the new one to the file on every member"}
		}
		return nil
	})
}

// ReadPeerKeys reads a file with the keys of the members, of 32 bytes each, and returns them as headers carry them.
func ReadPeerKeys(path string) ([]string, error) {
	b, err := readSecret(path, maxPeerKeys*PeerKeyBytes)
	if err != nil {
		return nil, err
	}
	if len(b) == 0 || len(b)%PeerKeyBytes != 0 {
		return nil, &FileError{Path: path, Detail: fmt.Sprintf("%d bytes, expected %d for each key; generate one with (umask 077; head -c %d /dev/urandom > peer.key)", len(b), PeerKeyBytes, PeerKeyBytes)}
	}
	var keys []string
	for key := range slices.Chunk(b, PeerKeyBytes) {
		keys = append(keys, hex.EncodeToString(key))
	}
	return keys, nil
}

// MakePeerKey draws a key from r and writes it to a new file that only its owner can read. A file
// that exists is an error (fs.ErrExist) and stays as it is.
func MakePeerKey(path string, r io.Reader) (err error) {
	var key [PeerKeyBytes]byte
	if _, err := io.ReadFull(r, key[:]); err != nil {
		return fmt.Errorf("generate a peer key: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("create a peer key: %w", err)
	}
	_, err = f.Write(key[:])
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write the peer key %s: %w", path, err)
	}
	return nil
}
