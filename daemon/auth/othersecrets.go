package auth

import (
	"crypto/sha256"
	"slices"
	"time"
)

const (
	// formerLifetime is how long a replaced secret is remembered. It is twice the longest life of an idempotency key, because a
	// repetition can renew a receipt that the replaced secret has left.
	formerLifetime = 48 * time.Hour
	// maxFormer bounds the replaced secrets of one API key. Each costs a lookup for every idempotency key.
	maxFormer = 4
)

// formerSecret is a secret that the API key name had until the time replaced. It authenticates nobody.
type formerSecret struct {
	name, secret string
	replaced     time.Time
}

// named reports whether the name of the key identifies it. All lines with only a secret share one name.
func (k apiKey) named() bool { return k.line > 0 && k.Name != unnamedKey }

// keepFormer remembers the secrets that before has, or remembers, and that k has replaced. before may be nil. A key that is deleted
// is forgotten, so a later key with its name is a new one.
func (k *Keys) keepFormer(before *Keys, now time.Time) {
	if before == nil {
		return
	}

	// The newest come first, so that the bound drops the oldest.
	var candidates []formerSecret
	for _, key := range before.all {
		if key.named() {
			candidates = append(candidates, formerSecret{name: key.Name, secret: string(key.secret), replaced: now})
		}
	}
	candidates = append(candidates, before.former...)

	kept := map[string]int{}
	for _, f := range candidates {
		keyRemains := slices.ContainsFunc(k.all, func(key apiKey) bool { return key.named() && key.Name == f.name })
		isValid := slices.ContainsFunc(k.all, func(key apiKey) bool { return string(key.secret) == f.secret })
		isRecent := now.Sub(f.replaced) < formerLifetime
		if keyRemains && !isValid && isRecent && kept[f.name] < maxFormer {
			kept[f.name]++
			k.former = append(k.former, f)
		}
	}
}

// otherSecrets implements KeySet.OtherSecrets for the time now.
func (k *Keys) otherSecrets(secret string, now func() time.Time) (others []string) {
	if !k.rotates && len(k.former) == 0 {
		return nil
	}

	sum := sha256.Sum256([]byte(secret))
	own := slices.IndexFunc(k.all, func(key apiKey) bool { return key.sum == sum })
	if own < 0 || !k.all[own].named() {
		return nil
	}

	name := k.all[own].Name
	for i, key := range k.all {
		if i != own && key.named() && key.Name == name {
			others = append(others, string(key.secret))
		}
	}
	for _, f := range k.former {
		if f.name == name && now().Sub(f.replaced) < formerLifetime {
			others = append(others, f.secret)
		}
	}
	return others
}

// OtherSecrets returns the other secrets of the API key that has this secret: those that are valid beside it during a rotation, and
// those that this process has seen replaced in the last 48 hours. The result must not be used to authenticate a client.
func (s *KeySet) OtherSecrets(secret string) []string {
	return s.now.Load().otherSecrets(secret, time.Now)
}
