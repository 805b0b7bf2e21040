package rotation

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const keysDir = "keys"

// KeyFile returns the name of the file of the directory that gets the new secret of an API key, once all members accept it.
func KeyFile(name string) string { return path.Join(keysDir, name+".key") }

func apiKeyProcedure(name string) procedure {
	return procedure{
		prepare: prepareAPIKey,
		steps: []Step{
			{Title: "accept the new key beside the old one", write: acceptBothKeys},
			{Title: "write the new key to " + KeyFile(name), Local: true, write: handOutKey},
			{Title: "revoke the old key", Clients: "give " + KeyFile(name) + " to every client that uses the key", write: revokeOldKey},
		},
		differs: apiKeyDiffers,
	}
}

func prepareAPIKey(r *Rotation, _ time.Time) error {
	file, err := r.keyFile()
	if err != nil {
		return err
	}

	name := r.state.Key
	secrets := file.secrets(name)
	if len(secrets) == 0 {
		detail := fmt.Sprintf("%s has no key %q; it has %s", r.dir.File(bundle.APIKeys), name, strings.Join(file.names(), ", "))
		return &RefusedError{CodeUnknownKey, detail}
	}
	if len(secrets) > 1 || secrets[name] == "" {
		detail := fmt.Sprintf("%s has a line %s%s or %[2]s%[4]s, from a rotation by hand; finish that first", r.dir.File(bundle.APIKeys), name, auth.NextSuffix, auth.OldSuffix)
		return &RefusedError{CodeUnfinished, detail}
	}

	r.state.Old = []byte(secrets[name])
	r.state.New = []byte(setup.NewAPIKey())
	return nil
}

func acceptBothKeys(r *Rotation, _ time.Time) error {
	return r.writeSecrets(map[string][]byte{"": r.state.Old, auth.NextSuffix: r.state.New})
}

// handOutKey changes the bundles only for the operator's key, which tidalctl on the hosts sends too. The suffixes then change with
// it, so that the report of a member shows whether its host has that bundle.
func handOutKey(r *Rotation, _ time.Time) error {
	line := []byte(string(r.state.New) + "\n")
	if err := os.MkdirAll(r.dir.File(keysDir), 0o700); err != nil {
		return err
	}
	if err := r.dir.Write(KeyFile(r.state.Key), line); err != nil {
		return err
	}

	text, err := keyfile.Read(r.dir.File(bundle.OperatorKey), keyfile.MaxBytes)
	if err != nil {
		return err
	}
	operatorKey := strings.TrimSpace(string(text))
	if operatorKey != string(r.state.Old) && operatorKey != string(r.state.New) {
		return nil
	}

	if err := r.dir.Write(bundle.OperatorKey, line); err != nil {
		return err
	}
	return r.writeSecrets(map[string][]byte{"": r.state.New, auth.OldSuffix: r.state.Old})
}

func revokeOldKey(r *Rotation, _ time.Time) error {
	return r.writeSecrets(map[string][]byte{"": r.state.New})
}

// writeSecrets replaces the lines of the key with one for each suffix.
func (r *Rotation) writeSecrets(bySuffix map[string][]byte) error {
	file, err := r.keyFile()
	if err != nil {
		return err
	}

	// An operator who has deleted the key meanwhile must not get it back.
	if len(file.secrets(r.state.Key)) == 0 {
		return fmt.Errorf("%s no longer has the key %s; delete %s to end its rotation", r.dir.File(bundle.APIKeys), r.state.Key, r.dir.File(r.state.stateFile()))
	}
	return r.dir.Write(bundle.APIKeys, []byte(file.with(r.state.Key, bySuffix)))
}

func apiKeyDiffers(r *Rotation, _ string, s api.Setup) (string, error) {
	peerKeys, err := r.peerKeys()
	if err != nil {
		return "", err
	}
	file, err := r.keyFile()
	if err != nil {
		return "", err
	}

	// The fingerprint of an API key depends on the peer key that the member sends.
	sent := slices.IndexFunc(peerKeys, func(key string) bool { return slices.Index(s.PeerKeys, auth.PeerKeyFingerprint(key)) == 0 })
	if sent < 0 {
		return "its peer key is not in " + bundle.PeerKeys, nil
	}

	want := map[string]string{}
	for field, secret := range file.secrets(r.state.Key) {
		want[field] = auth.APIKeyFingerprint(peerKeys[sent], secret)
	}
	have := map[string]string{}
	for _, key := range s.APIKeys {
		if name, _ := auth.CutKeySuffix(key.Name); name == r.state.Key {
			have[key.Name] = key.Fingerprint
		}
	}

	if !maps.Equal(have, want) {
		return "its key " + r.state.Key + " is not as in " + bundle.APIKeys, nil
	}
	return "", nil
}

func (r *Rotation) keyFile() (keyFile, error) {
	text, err := keyfile.Read(r.dir.File(bundle.APIKeys), keyfile.MaxBytes)
	return keyFile(text), err
}
