package api

import (
	"errors"
	"slices"
	"strings"
)

// Limits of scoped tokens.
const (
	// MinSigningKeyBytes is the minimum length of a key that signs tokens, because anyone who holds a token
	// can brute-force its key offline.
	MinSigningKeyBytes = 32
	// MaxTokenBytes is the maximum token size, chosen to fit within the header limits of common proxies.
	MaxTokenBytes = 7 << 10
	// MaxPageSignals is the maximum number of signals in a request made with the signal role.
	MaxPageSignals = 100
)

// PublicKeyPrefix starts the secret of a public key, which is meant to be embedded in web pages.
const PublicKeyPrefix = "public_"

// IsPublicKey reports whether secret belongs to a public key.
func IsPublicKey(secret string) bool { return strings.HasPrefix(secret, PublicKeyPrefix) }

// CheckSigner returns an error if a token for user must not be signed with secret. Any visitor can read a public
// key, so its signature does not prove who the user is.
func CheckSigner(secret, user string) error {
	if user != "" && IsPublicKey(secret) {
		return errors.New("a public key, whose secret starts with " + PublicKeyPrefix + ", cannot sign a token for a user; " +
			"sign it with a key that has the read or signal role")
	}
	return nil
}

// Scope holds the restrictions in a scoped token (tenant token). The token is a JWT signed with HS256, HS384
// or HS512. Its kid header is the signing API key's name, and its claims are these fields plus exp.
type Scope struct {
	// Collections lists the collections that the token may use. At least one is required.
	Collections []string `json:"collections"`
	// User is the sub claim: the only user that the token may act for. If it is empty, the token cannot act
	// for any user.
	User string `json:"-"`
	// Filter selects the items that are visible to the token, using the syntax of the filter parameter. If it
	// is empty, all items are visible.
	Filter string `json:"filter,omitempty"`
	// Attributes lists up to MaxFields attributes or paths that the token may see. A nil slice allows all,
	// and an empty slice allows none.
	Attributes []string `json:"attributes,omitzero"`
	// Signals lists the signal types that the token may send. A nil slice allows all, and an empty slice
	// allows none.
	Signals []string `json:"signals,omitzero"`
}

// Check returns an error that identifies the claim if s has no collections, too many attributes or an invalid
// name. It does not parse the filter.
func (s Scope) Check() error {
	if len(s.Collections) == 0 {
		return BadField("collections", "is missing; list the collections that the token may use")
	}
	if n := len(s.Attributes); n > MaxFields {
		return BadField("attributes", "has %d names, limit %d", n, MaxFields)
	}
	var err error
	if s.User != "" {
		err = CheckID("sub", s.User)
	}
	for _, name := range s.Collections {
		err = errors.Join(err, CheckID("collections", name))
	}
	for _, name := range s.Signals {
		err = errors.Join(err, CheckID("signals", name))
	}
	for _, name := range s.Attributes {
		err = errors.Join(err, CheckID("attributes", name))
	}
	return err
}

// Shows reports whether the token may see the attribute at path, including everything nested under it.
func (s Scope) Shows(path string) bool {
	return s.Attributes == nil || slices.ContainsFunc(s.Attributes, func(a string) bool { return strings.HasPrefix(path+".", a+".") })
}
