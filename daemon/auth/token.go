package auth

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tidaldb/tidal/daemon/api"
)

// IsToken reports whether the credential of a request has the form of a JWT, whose header is a JSON object in base64.
func IsToken(credential string) bool {
	return strings.HasPrefix(credential, "ey") && strings.Count(credential, ".") == 2
}

// claims holds a scoped token's JWT claims.
type claims struct {
	jwt.RegisteredClaims
	api.Scope
}

// UnmarshalJSON rejects unknown claims, and empty ones such as an unset variable would produce, because they
// would silently restrict nothing.
func (c *claims) UnmarshalJSON(b []byte) error {
	var given map[string]any
	_ = json.Unmarshal(b, &given) // The decoder below reports the error.
	for _, name := range slices.Sorted(maps.Keys(given)) {
		// The decoder ignores the case of names, as strings.EqualFold does.
		limits := slices.ContainsFunc([]string{"filter", "attributes", "signals"}, func(claim string) bool { return strings.EqualFold(claim, name) })
		if value := given[name]; limits && (value == nil || strings.TrimSpace(fmt.Sprint(value)) == "") {
			return fmt.Errorf("the claim %s is empty; omit it if it should not restrict anything", name)
		}
	}
	type plain claims
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode((*plain)(c))
}

// latestExpiry is in Unix seconds. JavaScript counts in milliseconds, and such a token would never expire.
const latestExpiry = 1e11

// earlyBy is the leeway for nbf. Libraries set that claim to the backend's current time, and its clock may be
// fast.
const earlyBy = time.Minute

var tokenParser = jwt.NewParser(jwt.WithValidMethods([]string{"HS256", "HS384", "HS512"}), jwt.WithExpirationRequired(), jwt.WithLeeway(earlyBy))

// errSignature does not reveal whether the named key exists, because the caller is unauthenticated.
var errSignature = fmt.Errorf("it is not signed with HS256, HS384 or HS512 using the key named by its kid header, which must be at least %d bytes long", api.MinSigningKeyBytes)

// Verify returns the key that signed token, and the token's scope. A token inherits only the key's Search
// role (which Read implies) and Signal role, within the key's collections. The error explains why the token is
// invalid, and contains no secrets.
func (k *Keys) Verify(token string) (Principal, api.Scope, error) {
	if len(token) > api.MaxTokenBytes {
		return Principal{}, api.Scope{}, fmt.Errorf("it has %d bytes, limit %d", len(token), api.MaxTokenBytes)
	}
	var c claims
	var parent Principal
	var candidates []apiKey
	parsed, err := tokenParser.ParseWithClaims(token, &c, func(t *jwt.Token) (any, error) {
		var signers jwt.VerificationKeySet
		name, _ := t.Header["kid"].(string)
		for _, i := range k.byName[name] { // Keys that share a name have the same roles and collections.
			if key := k.all[i]; len(key.secret) >= api.MinSigningKeyBytes {
				parent, signers.Keys = key.Principal, append(signers.Keys, key.secret)
				candidates = append(candidates, key)
			}
		}
		return signers, nil
	})
	if errors.Is(err, jwt.ErrTokenUnverifiable) || errors.Is(err, jwt.ErrTokenSignatureInvalid) {
		err = errSignature
	}
	if err == nil {
		err = checkSigned(parsed.Header, c.ExpiresAt.Time)
	}
	if err != nil {
		return Principal{}, api.Scope{}, err
	}

	signer := signerOf(parsed, candidates)
	if err := api.CheckSigner(string(signer.secret), c.Subject); err != nil {
		return Principal{}, api.Scope{}, err
	}
	signer.used.record()

	p := Principal{Name: parent.Name, Collections: parent.Collections}
	if parent.Has(Search) || parent.Has(Read) {
		p.Roles = append(p.Roles, Search)
	}
	if parent.Has(Signal) {
		p.Roles = append(p.Roles, Signal)
	}
	c.User = c.Subject
	return p, c.Scope, c.Check()
}

// signerOf returns the key that has signed a verified token. There are several candidates only while a key is replaced.
func signerOf(token *jwt.Token, candidates []apiKey) apiKey {
	signed := token.Raw[:strings.LastIndexByte(token.Raw, '.')]
	for _, key := range candidates[1:] {
		if token.Method.Verify(signed, token.Signature, key.secret) == nil {
			return key
		}
	}
	return candidates[0]
}

// checkSigned performs the token checks that the parser omits.
func checkSigned(header map[string]any, expires time.Time) error {
	switch _, critical := header["crit"]; {
	case critical:
		return errors.New("its header contains crit, but no extensions are supported")
	case !time.Now().Before(expires): // The leeway of the parser is only meant for nbf.
		return jwt.ErrTokenExpired
	case expires.Unix() > latestExpiry:
		return errors.New("its exp claim is after the year 5000; expected Unix seconds, not milliseconds")
	}
	return nil
}
