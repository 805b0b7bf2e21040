package rotation

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// maxOldPeerKeys leaves room for the new key within a member's limit of eight peer keys.
const maxOldPeerKeys = 7

func peerKeyProcedure() procedure {
	return procedure{
		prepare: preparePeerKey,
		writes: []writeFunc{
			func(r *Rotation, _ time.Time) error { return r.writePeerKeys(r.state.Old, r.state.New) },
			func(r *Rotation, _ time.Time) error { return r.writePeerKeys(r.state.New, r.state.Old) },
			func(r *Rotation, _ time.Time) error { return r.writePeerKeys(r.state.New) },
		},
		differs: peerKeysDiffer,
		parts:   credential.PeerKeys,
		written: func(r *Rotation) []string { return credential.PeerKeys(r.tx.Written(bundle.PeerKeys)) },
		usesNew: func(r *Rotation, s api.Setup) bool {
			return slices.Index(s.PeerKeys, auth.PeerKeyFingerprint(credential.PeerKeys(r.state.New)[0])) == 0
		},
	}
}

func preparePeerKey(r *Rotation, _ time.Time) error {
	if err := r.refuseEdit(bundle.PeerKeys); err != nil {
		return err
	}

	old := r.tx.Written(bundle.PeerKeys)
	count := len(old) / auth.PeerKeyBytes
	if len(old)%auth.PeerKeyBytes != 0 || count < 1 || count > maxOldPeerKeys {
		return fmt.Errorf("%s has %d bytes; expected 1 to %d keys of %d bytes", r.tx.File(bundle.PeerKeys), len(old), maxOldPeerKeys, auth.PeerKeyBytes)
	}

	r.state.Old = old
	r.state.New = setup.NewPeerKey()
	return nil
}

func (r *Rotation) writePeerKeys(keys ...[]byte) error {
	r.tx.Put(bundle.PeerKeys, slices.Concat(keys...))
	return nil
}

func peerKeysDiffer(r *Rotation, _ string, s api.Setup) (string, error) {
	same := func(key, fingerprint string) bool { return auth.PeerKeyFingerprint(key) == fingerprint }
	if !slices.EqualFunc(credential.PeerKeys(r.tx.Written(bundle.PeerKeys)), s.PeerKeys, same) {
		return "its peer keys do not match " + bundle.PeerKeys, nil
	}
	return "", nil
}
