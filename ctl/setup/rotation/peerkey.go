package rotation

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// maxOldPeerKeys leaves room for the new key among the eight that a member reads.
const maxOldPeerKeys = 7

func peerKeyProcedure() procedure {
	return procedure{
		prepare: preparePeerKey,
		steps: []Step{{
			Title: "accept the new peer key beside the old one",
			write: func(r *Rotation, _ time.Time) error { return r.writePeerKeys(r.state.Old, r.state.New) },
		}, {
			Title: "send the new peer key",
			write: func(r *Rotation, _ time.Time) error { return r.writePeerKeys(r.state.New, r.state.Old) },
		}, {
			Title:   "stop accepting the old peer key",
			Clients: "replace the keys that tidalctl fleet key has made, because they end with the old peer key",
			write:   func(r *Rotation, _ time.Time) error { return r.writePeerKeys(r.state.New) },
		}},
		differs: peerKeysDiffer,
	}
}

func preparePeerKey(r *Rotation, _ time.Time) error {
	old, err := r.dir.Read(bundle.PeerKeys)
	if err != nil {
		return err
	}

	count := len(old) / auth.PeerKeyBytes
	if len(old)%auth.PeerKeyBytes != 0 || count < 1 || count > maxOldPeerKeys {
		return fmt.Errorf("%s has %d bytes; expected 1 to %d keys of %d bytes", r.dir.File(bundle.PeerKeys), len(old), maxOldPeerKeys, auth.PeerKeyBytes)
	}

	r.state.Old = old
	r.state.New = setup.NewPeerKey()
	return nil
}

func (r *Rotation) writePeerKeys(keys ...[]byte) error {
	return r.dir.Write(bundle.PeerKeys, slices.Concat(keys...))
}

// peerKeys returns the keys of the directory as auth.ReadPeerKeys does, without its check of the file's mode.
func (r *Rotation) peerKeys() (keys []string, err error) {
	content, err := r.dir.Read(bundle.PeerKeys)
	for key := range slices.Chunk(content, auth.PeerKeyBytes) {
		keys = append(keys, hex.EncodeToString(key))
	}
	return keys, err
}

func peerKeysDiffer(r *Rotation, _ string, s api.Setup) (string, error) {
	keys, err := r.peerKeys()
	if err != nil {
		return "", err
	}

	same := func(key, fingerprint string) bool { return auth.PeerKeyFingerprint(key) == fingerprint }
	if !slices.EqualFunc(keys, s.PeerKeys, same) {
		return "its peer keys are not those in " + bundle.PeerKeys, nil
	}
	return "", nil
}
