package rotation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/former"
)

func apiKeyProcedure(name string) procedure {
	return procedure{
		prepare: prepareAPIKey,
		writes:  []writeFunc{acceptBothKeys, handOutKey, revokeOldKey},
		differs: apiKeyDiffers,
		parts:   func(secret []byte) []string { return []string{string(secret)} },
		written: func(r *Rotation) []string { return slices.Collect(maps.Values(r.keyFile().Secrets(name))) },
		usesNew: func(r *Rotation, _ api.Setup) bool { return r.tx.OperatorKey() == string(r.state.New) },
	}
}

// prepareAPIKey prepares an API key rotation. If the key file shows one in progress, started by hand or from
// another copy of the directory, it resumes that one.
func prepareAPIKey(r *Rotation, now time.Time) error {
	name := r.state.Key
	draft, err := r.tx.Draft(bundle.APIKeys)
	if err != nil {
		return err
	}

	secrets := r.keyFile().Secrets(name)
	if !maps.Equal(secrets, credential.KeyFileOf(draft).Secrets(name)) {
		return r.unwritten("the key " + name + " in " + r.tx.File(bundle.APIKeys))
	}
	if len(secrets) == 0 {
		detail := fmt.Sprintf("%s has no key %q; it has %s", r.tx.File(bundle.APIKeys), name, strings.Join(r.keyFile().Names(), ", "))
		return &RefusedError{CodeUnknownKey, detail}
	}

	own, next, old := secrets[""], secrets[auth.NextSuffix], secrets[auth.OldSuffix]
	switch {
	case own == "" || len(secrets) > 2:
		detail := fmt.Sprintf("%s has the lines %s%s and %[2]s%[4]s, or one of them alone; delete the one that no client uses, or its suffix",
			r.tx.File(bundle.APIKeys), name, auth.NextSuffix, auth.OldSuffix)
		return &RefusedError{CodeUnfinished, detail}
	case next != "":
		r.state.Old, r.state.New = []byte(own), []byte(next)
	case old != "":
		r.state.Old, r.state.New = []byte(old), []byte(own)
		r.state.Step = 1
	default:
		r.state.Old, r.state.New = []byte(own), []byte(setup.NextAPIKey(own))
		return nil
	}

	// The second secret's age is unknown.
	r.begun = true
	r.state.Written = r.state.Step == 0
	r.state.Forgotten = true
	r.state.Began = now
	return nil
}

func acceptBothKeys(r *Rotation, _ time.Time) error {
	return r.writeSecrets(map[string]string{"": string(r.state.Old), auth.NextSuffix: string(r.state.New)})
}

// handOutKey writes the new secret to its KeyFile. It changes the bundles only for the operator's key, which
// tidalctl also sends on the hosts. In that case the suffixes change too, so that a member's report shows
// whether its host has the new bundle.
func handOutKey(r *Rotation, _ time.Time) error {
	line := []byte(string(r.state.New) + "\n")
	r.tx.PutOwn(rotationplan.KeyFile(r.state.Key), line)
	if !r.isOperatorKey() {
		return nil
	}

	r.tx.Put(bundle.OperatorKey, line)
	return r.writeSecrets(map[string]string{"": string(r.state.New), auth.OldSuffix: string(r.state.Old)})
}

func (r *Rotation) isOperatorKey() bool {
	return r.tx.OperatorKey() == string(r.state.Old) || r.tx.OperatorKey() == string(r.state.New)
}

func revokeOldKey(r *Rotation, now time.Time) error {
	if r.tx.OperatorKey() == string(r.state.Old) {
		return fmt.Errorf("%s contains the key that is about to be revoked", r.tx.File(bundle.OperatorKey))
	}

	if !r.state.Abandoned { // The step before may have been skipped.
		r.tx.PutOwn(rotationplan.KeyFile(r.state.Key), []byte(string(r.state.New)+"\n"))
	}
	if err := r.writeSecrets(map[string]string{"": string(r.state.New)}); err != nil {
		return err
	}
	return r.keepFormerSecret(now)
}

// keepFormerSecret records the revoked secret, so that every member, even one that restarts or joins later,
// can recognize retries of writes that were sent with it.
func (r *Rotation) keepFormerSecret(now time.Time) error {
	// Seal only once: sealing is randomized, and the operator's file must get the same line as the bundles.
	replaced := former.Seal(string(r.state.Old), string(r.state.New), now)
	return r.tx.Edit(bundle.APIKeys, func(text []byte) ([]byte, error) {
		return []byte(credential.KeyFileOf(text).WithFormer(replaced, string(r.state.New), now)), nil
	})
}

// writeSecrets replaces the rotating key's lines with one line per entry in bySuffix.
func (r *Rotation) writeSecrets(bySuffix map[string]string) error {
	draft, err := r.tx.Draft(bundle.APIKeys)
	if err != nil {
		return err
	}

	// If the operator has started deleting or replacing one of the key's secrets, do not bring it back.
	written := setOf(slices.Collect(maps.Values(r.keyFile().Secrets(r.state.Key))))
	drafted := setOf(slices.Collect(maps.Values(credential.KeyFileOf(draft).Secrets(r.state.Key))))
	repeated := slices.Equal(drafted, setOf(slices.Collect(maps.Values(bySuffix)))) // The last attempt was interrupted.
	if !slices.Equal(drafted, written) && !repeated {
		return r.unwritten("the key " + r.state.Key + " in " + r.tx.File(bundle.APIKeys))
	}

	return r.tx.Edit(bundle.APIKeys, func(text []byte) ([]byte, error) {
		return []byte(credential.KeyFileOf(text).With(r.state.Key, bySuffix)), nil
	})
}

func apiKeyDiffers(r *Rotation, _ string, s api.Setup) (string, error) {
	set := r.tx.Shared().Credentials()
	want := map[string]string{}
	for suffix, secret := range r.keyFile().Secrets(r.state.Key) {
		want[r.state.Key+suffix] = set.Fingerprint(secret, s)
	}

	have := map[string]string{}
	for _, key := range s.APIKeys {
		if name, _ := auth.CutKeySuffix(key.Name); name == r.state.Key {
			have[key.Name] = key.Fingerprint
		}
	}

	// If the fingerprints are unknown, the name suffixes still show which step the member has reached.
	if !maps.EqualFunc(have, want, func(a, b string) bool { return a == b || b == "" }) {
		return "its key " + r.state.Key + " does not match " + bundle.APIKeys, nil
	}
	return "", nil
}

func (r *Rotation) keyFile() credential.KeyFile {
	return credential.KeyFileOf(r.tx.Written(bundle.APIKeys))
}

// checkRevocation asks the caller to confirm the last step of an API key rotation if a client recently used
// the secret being revoked.
func (r *Rotation) checkRevocation(ctx context.Context, o Options) error {
	if r.state.Kind != rotationplan.APIKey {
		return nil
	}
	if o.Token != nil && o.Token() == string(r.state.Old) {
		return fmt.Errorf("this tidalctl still sends the key that is about to be revoked; copy %s over its token file", r.tx.File(rotationplan.KeyFile(r.state.Key)))
	}
	if o.Revoking == nil {
		return nil
	}

	members, err := survey.InUse(ctx, o.Cluster)
	if err != nil {
		return err
	}
	if used := r.usesOf(r.state.Old, members); len(used) > 0 {
		return o.Revoking(ctx, used)
	}
	return nil
}

// InUse returns the revocation that would complete an API key rotation, or roll it back if abandon is set,
// provided that the members surveyed by CheckStart recently saw that secret. Otherwise it returns nothing.
func (r *Rotation) InUse(abandon bool) survey.Changes {
	switch {
	case r.state.Kind != rotationplan.APIKey, r.void:
		return nil
	case abandon && !r.state.Abandoned:
		return r.usesOf(r.state.New, r.members)
	}
	return r.usesOf(r.state.Old, r.members)
}

func (r *Rotation) usesOf(secret []byte, members survey.Members) (used survey.Changes) {
	if r.tx.OperatorKey() == string(secret) { // This command has just sent it.
		return nil
	}

	set := r.tx.Shared().Credentials()
	for _, m := range members.Reporting() {
		fingerprint := set.Fingerprint(string(secret), m.Setup)
		for _, key := range m.Setup.APIKeys {
			if key.IdleMS == nil || fingerprint == "" || key.Fingerprint != fingerprint {
				continue
			}

			// Ignore our own use: this tidalctl was sending the operator's key until the previous step
			// switched secrets.
			const latency = time.Second
			idle := time.Duration(*key.IdleMS) * time.Millisecond
			own := r.isOperatorKey() && idle+latency > time.Since(r.state.Moved)
			if own || idle >= survey.Recently {
				continue
			}

			change := credential.Change{Action: credential.Remove, Kind: credential.APIKey, Key: r.state.Key, IdleMS: key.IdleMS}
			change.What = "a secret of the API key " + r.state.Key
			used = used.With(change, m.Name)
		}
	}
	return used
}
