package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const (
	secretA = "0123456789abcdef0a"
	secretB = "0123456789abcdef0b"
	secretC = "0123456789abcdef0c"
)

func TestLoadKeys(t *testing.T) {
	t.Parallel()
	gateway := Principal{Name: "gateway", Roles: []Role{Read, Write}}
	onCall := Principal{Name: "on-call", Roles: []Role{Operate}}
	bare, env := Principal{Name: unnamedKey, Roles: Roles()}, Principal{Name: EnvKey, Roles: Roles()}
	for _, tc := range []struct {
		name, text, env string
		want            map[string]Principal
		bare            []int
	}{
		{"names and roles", "gateway read,write " + secretA + "\non-call operate " + secretB + "\n", "", map[string]Principal{secretA: gateway, secretB: onCall}, nil},
		{"columns", "gateway   read,write\t" + secretA, "", map[string]Principal{secretA: gateway}, nil},
		{"written on Windows", "\ufeff# keys\r\n\r\ngateway read,write " + secretA + "\r\n" + secretB + "\r\n", "", map[string]Principal{secretA: gateway, secretB: bare}, []int{4}},
		{"blanks around, comments between", "  # gateway read " + secretC + "\n \t\n  gateway read,write " + secretA + " \t \n#\n", "", map[string]Principal{secretA: gateway}, nil},
		{"only keys, one twice", secretA + "\n  " + secretB + "\n" + secretA + "\n", "", map[string]Principal{secretA: bare, secretB: bare}, []int{1, 2, 3}},
		{"only the environment", "", secretA, map[string]Principal{secretA: env}, nil},
		{"the environment and a file", "gateway read,write " + secretA, secretB, map[string]Principal{secretA: gateway, secretB: env}, nil},
		{"the same key in both", secretA, secretA, map[string]Principal{secretA: bare}, []int{1}},
	} {
		path := ""
		if tc.text != "" {
			path = write(t, 0o600, tc.text)
		}
		k, err := LoadKeys(path, tc.env)
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		for _, secret := range []string{secretA, secretB, secretC, "", secretA[1:], secretA + "x", "gateway", "#", "# keys"} {
			got, ok := k.Find(secret)
			want, known := tc.want[secret]
			if ok != known || got.Name != want.Name || !slices.Equal(got.Roles, want.Roles) {
				t.Errorf("%s: Find(%q) = %v, %t; want %v, %t", tc.name, secret, got, ok, want, known)
			}
		}
		if !slices.Equal(k.Bare(), tc.bare) {
			t.Errorf("%s: lines with only a key are %v, want %v", tc.name, k.Bare(), tc.bare)
		}
		if s := fmt.Sprintf("%v %+v %#v %s", k, k, k, k); strings.Contains(s, "0") || !strings.Contains(s, " keys") {
			t.Errorf("%s: printed %q", tc.name, s)
		}
	}
	if k, err := LoadKeys("", ""); k != nil || err != nil {
		t.Errorf("no keys at all: %v, %v", k, err)
	}
	if _, ok := (&Keys{}).Find(""); ok {
		t.Error("no keys contain the empty one")
	}
}

// A wrong file is refused as a whole. The error names the lines and the form, and nothing of a secret, whichever
// field it stands in.
func TestLoadKeys_Refuses(t *testing.T) {
	t.Parallel()
	const secret = "s3cr3ts3cr3ts3cr3t"
	for _, tc := range []struct{ name, text, env, want string }{
		{"only comments", "# nothing\n", "", "contains no key; expected NAME ROLES KEY"},
		{"a short key", secret + "\nshort\n", "", "line 2: the key has 5 bytes, limit 16 to 512; expected NAME ROLES KEY"},
		{"a misspelt role", "gateway read,wirte " + secret, "", "line 1: role 2 is not one of read,write,operate,publish"},
		{"a role in capitals", "gateway READ " + secret, "", "line 1: role 1 is not one of"},
		{"an empty role", "gateway read, " + secret, "", "line 1: role 2 is not one of"},
		{"a role twice", "gateway read,read " + secret, "", "line 1: the role read is listed twice"},
		{"blanks in the roles", "gateway read, write " + secret, "", "line 1: 4 fields; expected NAME ROLES KEY"},
		{"no roles", "gateway " + secret, "", "line 1: 2 fields; expected NAME ROLES KEY"},
		{"a comment behind the key", "gateway read " + secret + " # ours", "", "line 1: 5 fields; expected NAME ROLES KEY"},
		{"the key before the roles", "gateway " + secret + " read", "", "line 1: role 1 is not one of"},
		{"the key first", secret + " read gateway", "", "line 1: the key has 7 bytes"},
		{"a name with a slash", "a/b read " + secret, "", "line 1: the name must have up to 63 letters"},
		{"a reserved name", "unnamed read " + secret, "", "line 1: the name must have up to 63 letters"},
		{"a name twice", "a read " + secretA + "\n#\na read " + secretB, "", "line 3: the name is taken on line 1"},
		{"a key twice", "a read " + secretA + "\nb operate " + secretA, "", "line 2: the same key already appears on line 1"},
		{"a key twice, once alone", "a read " + secretA + "\n" + secretA, "", "line 2: the same key already appears on line 1"},
		{"a key of the environment", "a read " + secretA, secretA, "line 1: the same key already appears in TIDAL_API_KEY"},
		{"the name of the environment", "TIDAL_API_KEY read " + secretA, secretB, "line 1: the name is taken in TIDAL_API_KEY"},
		{"a key with an umlaut", "a read s3cr3ts3cr3t\u00e4s3cr3t", "", "line 1: the key has a character that a header cannot contain"},
		{"UTF-16", "\xff\xfea\x00 \x00r\x00e\x00a\x00d\x00 \x00x\x00", "", "line 1: "},
		{"several wrong lines", "a reed " + secretA + "\nb read " + secretB + "\nc\n", "", "line 1: role 1 is not one of read,write,operate,publish,backup,search,signal; expected NAME ROLES KEY, like: gateway read,write 9f86d081884c7d65; line 3: "},
		{"many wrong lines", strings.Repeat("x\n", 1000), "", "; and 995 more"},
		{"a short key of the environment", "", "short", "TIDAL_API_KEY: the key has 5 bytes"},
	} {
		path := ""
		if tc.text != "" {
			path = write(t, 0o600, tc.text)
		}
		_, err := LoadKeys(path, tc.env)
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
			continue
		}
		if _, ok := errors.AsType[*FileError](err); ok != (path != "") {
			t.Errorf("%s: %T is not about the file", tc.name, err)
		}
		if strings.Contains(err.Error(), "s3cr3t") || strings.Contains(err.Error(), "0123456789") || len(err.Error()) > 1000 {
			t.Errorf("%s: the error repeats the file: %v", tc.name, err)
		}
	}
}
