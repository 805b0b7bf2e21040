package auth

import (
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"
)

func TestLoadKeys_TwoSecretsOfOneName(t *testing.T) {
	t.Parallel()
	first, second := strings.Repeat("9f86d081", 4), strings.Repeat("884c7d65", 4)
	for _, suffix := range []string{NextSuffix, OldSuffix} {
		keys, err := LoadKeys(write(t, 0o600, "shop search,signal "+first+"\nshop"+suffix+" signal,search "+second+"\n"), "")
		if err != nil {
			t.Fatal(err)
		}

		for _, secret := range []string{first, second} {
			if p, found := keys.Find(secret); !found || p.Name != "shop" {
				t.Errorf("with %s, a secret belongs to %q, want shop", suffix, p.Name)
			}

			p, _, err := keys.Verify(signed(t, jwt.SigningMethodHS256, "shop", []byte(secret), nil))
			if err != nil || p.Name != "shop" {
				t.Errorf("with %s, a token belongs to %q: %v", suffix, p.Name, err)
			}
		}
	}
}

func TestLoadKeys_RefusesAWrongSecondSecret(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a read " + secretA + "\na+next read,operate " + secretB: "line 2: the key with the same name on line 1 has different roles",
		"a+old read " + secretA + "\na+old read " + secretB:      "line 2: the name is taken on line 1",
		"a+new read " + secretA:                                  "line 1: the name must have",
		"unnamed+next read " + secretA:                           "line 1: the name must have",
	} {
		_, err := LoadKeys(write(t, 0o600, text), "")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
