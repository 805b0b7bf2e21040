package auth

import (
	"crypto/ed25519"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	shopKey   = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b"
	writerKey = "2b0b822cd15d6c15b0f00a08e3b0c44298fc1c14"
	shortKey  = "60303ae22b998861"
)

func signingKeys(t testing.TB) *Keys {
	t.Helper()
	k := &Keys{}
	if err := k.parse([]byte("shop read,operate,signal " + shopKey + "\nwriter write " + writerKey + "\nshort search " + shortKey)); err != nil {
		t.Fatal(err)
	}
	return k
}

// signed returns a token with valid claims, over which those of changes are put. A nil value removes a claim.
func signed(t testing.TB, method jwt.SigningMethod, kid any, key any, changes jwt.MapClaims) string {
	t.Helper()
	claims := jwt.MapClaims{"exp": time.Now().Add(time.Hour).Unix(), "collections": []string{"films"}}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	token := jwt.NewWithClaims(method, claims)
	token.Header["kid"] = kid
	s, err := token.SignedString(key)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestVerify_GivesTheScopeAndAtMostTwoRoles(t *testing.T) {
	keys := signingKeys(t)
	token := signed(t, jwt.SigningMethodHS256, "shop", []byte(shopKey), jwt.MapClaims{"sub": "ann", "filter": "a:1", "attributes": []string{}, "iat": 1, "iss": "shop"})
	p, scope, err := keys.Verify(token)
	want := api.Scope{Collections: []string{"films"}, User: "ann", Filter: "a:1", Attributes: []string{}}
	if err != nil || p.String() != "shop (search,signal)" || !reflect.DeepEqual(scope, want) || !IsToken(token) {
		t.Errorf("got %v, %+v, %v", p, scope, err)
	}
	p, _, err = keys.Verify(signed(t, jwt.SigningMethodHS256, "writer", []byte(writerKey), nil))
	if err != nil || len(p.Roles) > 0 {
		t.Errorf("a token of a key with the role write: %v, %v", p, err)
	}
}

func TestVerify_TakesWhatCommonLibrariesMake(t *testing.T) {
	for _, method := range []jwt.SigningMethod{jwt.SigningMethodHS256, jwt.SigningMethodHS384, jwt.SigningMethodHS512} {
		token := signed(t, method, "shop", []byte(shopKey), jwt.MapClaims{"nbf": time.Now().Unix() + 10, "iat": time.Now().Unix() + 10})
		if _, _, err := signingKeys(t).Verify(token); err != nil {
			t.Errorf("%s, from a backend whose clock is fast: %v", method.Alg(), err)
		}
	}
}

func TestVerify_Refuses(t *testing.T) {
	keys, hs256 := signingKeys(t), jwt.SigningMethodHS256
	with := func(changes jwt.MapClaims) string { return signed(t, hs256, "shop", []byte(shopKey), changes) }
	extended := jwt.NewWithClaims(hs256, jwt.MapClaims{"exp": 4e9, "collections": []string{"films"}})
	extended.Header["kid"], extended.Header["crit"] = "shop", []string{"b64"}
	critical, err := extended.SignedString([]byte(shopKey))
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct{ token, want string }{
		"another key":        {signed(t, hs256, "shop", []byte(writerKey), nil), "not signed"},
		"an unknown name":    {signed(t, hs256, "nobody", []byte(shopKey), nil), "not signed"},
		"an empty key":       {signed(t, hs256, "nobody", []byte{}, nil), "not signed"},
		"a list as kid":      {signed(t, hs256, []string{"shop"}, []byte(shopKey), nil), "not signed"},
		"a short key":        {signed(t, hs256, "short", []byte(shortKey), nil), "at least 32 bytes"},
		"no signature":       {signed(t, jwt.SigningMethodNone, "shop", jwt.UnsafeAllowNoneSignatureType, nil), "not signed"},
		"another algorithm":  {signed(t, jwt.SigningMethodEdDSA, "shop", ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), nil), "HS256"},
		"an extension":       {critical, "crit"},
		"an empty Filter":    {with(jwt.MapClaims{"Filter": ""}), "Filter is empty"},
		"null as Attributes": {with(jwt.MapClaims{"Attributes": []string(nil)}), "Attributes is empty"},
		"null as signals":    {with(jwt.MapClaims{"signals": []string(nil)}), "signals is empty"},
		"expired":            {with(jwt.MapClaims{"exp": time.Now().Unix() - 1}), "expired"},
		"milliseconds":       {with(jwt.MapClaims{"exp": time.Now().UnixMilli()}), "seconds"},
		"not yet valid":      {with(jwt.MapClaims{"nbf": time.Now().Unix() + 600}), "not valid yet"},
		"no end":             {with(jwt.MapClaims{"exp": nil}), "exp"},
		"no collections":     {with(jwt.MapClaims{"collections": nil}), "collections"},
		"a misspelt claim":   {with(jwt.MapClaims{"filters": "a:1"}), `"filters"`},
		"an empty filter":    {with(jwt.MapClaims{"filter": " "}), "filter is empty"},
		"null as attributes": {with(jwt.MapClaims{"attributes": []string(nil)}), "attributes is empty"},
		"a number as user":   {with(jwt.MapClaims{"sub": 7}), "sub"},
		"too long":           {with(jwt.MapClaims{"filter": strings.Repeat("a", api.MaxTokenBytes)}), "limit 7168"},
	} {
		_, _, err := keys.Verify(c.token)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.want)
		}
	}
}

func FuzzVerify(f *testing.F) {
	keys := signingKeys(f)
	valid := signed(f, jwt.SigningMethodHS256, "shop", []byte(shopKey), jwt.MapClaims{"exp": 4e9})
	f.Add(valid)
	f.Add("eyJ..")
	f.Fuzz(func(t *testing.T, token string) {
		if _, _, err := keys.Verify(token); err == nil && !strings.HasPrefix(token, valid[:strings.LastIndexByte(valid, '.')+1]) {
			t.Errorf("%q is accepted", token)
		}
	})
}

func TestVerify_APublicKeyCannotSignForAUser(t *testing.T) {
	const public = "public_" + writerKey
	keys, err := ParseKeys([]byte("page search " + shopKey + "\npage+next search " + public))
	if err != nil {
		t.Fatal(err)
	}

	for _, tc := range []struct {
		secret  string
		claims  jwt.MapClaims
		refused bool
	}{
		{public, jwt.MapClaims{"sub": "ada"}, true},
		{public, jwt.MapClaims{"filter": "a:1"}, false},
		{shopKey, jwt.MapClaims{"sub": "ada"}, false},
	} {
		_, _, err := keys.Verify(signed(t, jwt.SigningMethodHS256, "page", []byte(tc.secret), tc.claims))
		if (err != nil) != tc.refused || tc.refused && !strings.Contains(err.Error(), "public key") {
			t.Errorf("%v signed with %s: %v", tc.claims, tc.secret, err)
		}
	}
}
