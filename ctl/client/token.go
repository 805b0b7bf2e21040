package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tidaldb/tidal/daemon/api"
)

// ScopedToken returns a JWT that a web page can use instead of an API key. It is signed locally, using the
// name and key from a line in the members' key file. The token inherits that key's search and signal roles,
// if it has them. It is valid until expires (rounded down to a second) or until the key is removed.
//
// ScopedToken fails if key is shorter than api.MinSigningKeyBytes, if key is public and scope has a user, if the
// token would exceed api.MaxTokenBytes, or if scope.Check fails. Members reject a token whose filter they cannot
// parse. Always pass user input through [Quote] before putting it in a filter.
func ScopedToken(name, key string, scope api.Scope, expires time.Time) (string, error) {
	switch {
	case name == "":
		return "", errors.New("the key name is missing")
	case len(key) < api.MinSigningKeyBytes:
		return "", fmt.Errorf("the key has %d bytes; a signing key needs at least %d", len(key), api.MinSigningKeyBytes)
	case expires.IsZero():
		return "", errors.New("the token's expiry time is missing")
	}
	if err := scope.Check(); err != nil {
		return "", err
	}
	if err := api.CheckSigner(key, scope.User); err != nil {
		return "", err
	}

	token := jwt.NewWithClaims(jwt.SigningMethodHS256, struct {
		jwt.RegisteredClaims
		api.Scope
	}{jwt.RegisteredClaims{Subject: scope.User, ExpiresAt: jwt.NewNumericDate(expires)}, scope})
	token.Header["kid"] = name
	signed, err := token.SignedString([]byte(key))
	if err != nil {
		return "", fmt.Errorf("sign the token: %w", err)
	}
	if len(signed) > api.MaxTokenBytes {
		return "", fmt.Errorf("the token would have %d bytes, limit %d; shorten its filter or its lists", len(signed), api.MaxTokenBytes)
	}
	return signed, nil
}
