package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tidaldb/tidal/daemon/api"
)

// ScopedToken returns a token that a web page can show instead of a key, until expires, which is rounded down to a second. It makes
// no request. name and key are those of a line in the members' key file. The token has the roles search and signal, if that key has
// them, and ends earlier if the key is removed.
//
// It fails if the key has fewer than api.MinSigningKeyBytes, if the token would exceed api.MaxTokenBytes, or with the error of
// api.Scope.Check. A filter that members do not understand makes them refuse the token. Quote users' text in a filter.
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
