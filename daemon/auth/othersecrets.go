package auth

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/former"
)

// formerSecret is a previous secret of an API key. It is never used for authentication.
type formerSecret struct {
	secret string
	until  time.Time // expiry time
}

// otherSecrets holds an API key's secrets other than the one that the client sent.
type otherSecrets struct {
	valid  []string
	former []formerSecret // the newest first
}

// named reports whether the name of the key identifies it. All lines with only a secret share one name.
func (k apiKey) named() bool { return k.line > 0 && k.Name != unnamedKey }

// secretsByName returns the valid secrets of the keys that have a name.
func (k *Keys) secretsByName() map[string][]string {
	secrets := map[string][]string{}
	for _, key := range k.all {
		if key.named() {
			secrets[key.Name] = append(secrets[key.Name], string(key.secret))
		}
	}
	return secrets
}

// keepReplaced retains the current and previous secrets from before that k has replaced. before may be nil.
// This covers key files without #former-secret lines, until the member restarts. A deleted key's secrets are
// dropped, so a later key with the same name starts afresh.
func (k *Keys) keepReplaced(before *Keys, now time.Time) {
	if before == nil {
		return
	}

	isValid := map[string]bool{}
	for _, key := range k.all {
		isValid[string(key.secret)] = true
	}

	k.replaced = map[string][]formerSecret{}
	earlier := before.secretsByName()
	for name := range k.secretsByName() {
		var candidates []formerSecret
		for _, secret := range earlier[name] {
			candidates = append(candidates, formerSecret{secret: secret, until: now.Add(former.Lifetime)})
			if !isValid[secret] { // The lines sealed under it can no longer be decrypted.
				candidates = append(candidates, before.others[secret].former...)
			}
		}
		candidates = append(candidates, before.replaced[name]...)

		candidates = slices.DeleteFunc(candidates, func(f formerSecret) bool { return isValid[f.secret] || !now.Before(f.until) })
		k.replaced[name] = newest(candidates)
	}
}

// newest returns each secret once, with the newest first, and at most former.MaxPerKey of them. It reorders its argument.
func newest(secrets []formerSecret) (kept []formerSecret) {
	slices.SortStableFunc(secrets, func(a, b formerSecret) int { return b.until.Compare(a.until) })
	for _, f := range secrets {
		isKept := slices.ContainsFunc(kept, func(k formerSecret) bool { return k.secret == f.secret })
		if !isKept && len(kept) < former.MaxPerKey {
			kept = append(kept, f)
		}
	}
	return kept
}

// indexOthers notes the other secrets of each valid secret that has any, so that a write needs only a lookup.
func (k *Keys) indexOthers() {
	k.others = map[string]otherSecrets{}
	byName := k.secretsByName()
	for _, key := range k.all {
		own := string(key.secret)
		valid := []string{own}
		var formers []formerSecret
		if key.named() {
			valid = byName[key.Name]
			formers = slices.Clone(k.replaced[key.Name])
		}
		formers = append(formers, k.predecessors(valid)...)

		others := otherSecrets{
			valid:  slices.DeleteFunc(slices.Clone(valid), func(secret string) bool { return secret == own }),
			former: newest(slices.DeleteFunc(formers, func(f formerSecret) bool { return slices.Contains(valid, f.secret) })),
		}
		if len(others.valid)+len(others.former) > 0 {
			k.others[own] = others
		}
	}
}

// OtherSecrets returns the other secrets of the API key that has this secret: those that are valid beside it during a rotation, and the
// newest that were replaced within former.Lifetime. The result must not be used to authenticate a client.
func (s *KeySet) OtherSecrets(secret string) []string {
	others := s.now.Load().others[secret]
	secrets := slices.Clone(others.valid)
	for _, f := range others.former {
		if time.Now().Before(f.until) {
			secrets = append(secrets, f.secret)
		}
	}
	return secrets
}
