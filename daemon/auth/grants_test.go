package auth

import (
	"reflect"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

func TestGrants_RoundTripThroughTheKeyFile(t *testing.T) {
	want := Principal{Name: "blog", Roles: []Role{Read, Write}, Collections: []string{"a b,c:d+e%", "café", "posts"}}
	line := []byte("blog " + strings.Join(want.Grants(), ",") + " " + secretA)
	keys, err := ParseKeys(line)
	if err != nil {
		t.Fatal(err)
	}

	if got, _ := keys.Find(secretA); !reflect.DeepEqual(got, want) {
		t.Errorf("Find = %v, want %v", got, want)
	}
	if got := keys.Describe("")[0].Roles; !reflect.DeepEqual(got, want.Grants()) {
		t.Errorf("Describe reports the roles %q", got)
	}
	if got := keyfile.ClientKey(line); got != secretA {
		t.Errorf("ClientKey = %q", got)
	}
}

func TestGrants_UnclearScopesAreRejected(t *testing.T) {
	for _, roles := range []string{
		"read:", "read:*", "read:%2A", "read:a+b", "read:%61", "read:%00", "read:__feeds", "read:a,b", "read:a,read:a",
		"read:a,write", "read,read:a", "read:a,write:b", "read:a,operate", "operate:a", "backup:a", "publish:a",
	} {
		if _, err := ParseKeys([]byte("blog " + roles + " " + secretA)); err == nil {
			t.Errorf("the roles %s are accepted", roles)
		}
	}

	for _, roles := range []string{"read", "read:b", "read:a,read:b"} {
		if _, err := ParseKeys([]byte("blog read:a " + secretA + "\nblog+next " + roles + " " + secretB)); err == nil {
			t.Errorf("a second secret may change read:a to %s", roles)
		}
	}
}
