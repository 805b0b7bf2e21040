package about

import (
	"testing"
)

func TestSigningKey_ReadsFilesAsTheyAreSaved(t *testing.T) {
	for _, c := range []struct{ file, name, want string }{
		{"shop search SECRET\n", "", "shop SECRET"},
		{"\ufeff# name roles key\r\nshop\tsearch  SECRET\r\n", "", "shop SECRET"},
		{"\xff\xfea\x00 \x00b\x00 \x00c\x00\r\x00\n\x00", "", "a c"},
		{"app read OTHER\rshop search SECRET\nBARE", "shop", "shop SECRET"},
		{"SECRET\n", "shop", "shop SECRET"},
		{"SECRET\n", "", "the file contains an unnamed key; pass its name from the members' key file with --name"},
		{"app read OTHER\nshop search SECRET", "", "choose one of its keys with --name: app, shop"},
		{"app read OTHER\nBARE", "shop", "choose one of its keys with --name: app"},
		{"", "shop", "the file has no line of the form NAME ROLES KEY"},
	} {
		name, key, err := signingKey([]byte(c.file), c.name)
		got := name + " " + key
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q, %q: got %q, want %q", c.file, c.name, got, c.want)
		}
	}
}
