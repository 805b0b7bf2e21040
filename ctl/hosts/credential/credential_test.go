package credential

import (
	"bytes"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

var (
	first, second = bytes.Repeat([]byte{1}, auth.PeerKeyBytes), bytes.Repeat([]byte{2}, auth.PeerKeyBytes)
	secrets       = strings.NewReplacer("K1", "0123456789abcdef0001", "K2", "0123456789abcdef0002")
)

// report returns what a member with these files reports.
func report(t *testing.T, peerKeys []byte, apiKeys string) api.Setup {
	t.Helper()
	keys, err := auth.ParseKeys([]byte(secrets.Replace(apiKeys)))
	if err != nil {
		t.Fatal(err)
	}

	s := api.Setup{APIKeys: keys.Describe(hex.EncodeToString(peerKeys[:auth.PeerKeyBytes]))}
	s.APIKeys = append(s.APIKeys, api.APIKey{Name: auth.EnvKey})
	for _, key := range PeerKeys(peerKeys) {
		s.PeerKeys = append(s.PeerKeys, auth.PeerKeyFingerprint(key))
	}
	return s
}

func TestCompare_NamesEveryChange(t *testing.T) {
	for _, c := range []struct{ has, gets, want string }{
		{"shop read K1", "# a comment\r\nshop read K1\r\n", ""},
		{"shop read K1\nshop+next read K2", "shop read K2\nshop+old read K1", ""},
		{"K1", "K1", ""},
		{"shop read K1", "shop read K1\ncart write K2", "add the API key cart"},
		{"shop read K1\nK2", "shop read K1", "remove the API key unnamed"},
		{"shop read K1", "shop read K2", "add another secret of the API key shop; remove a secret of the API key shop"},
		{"shop read,write K1", "shop operate,read K1", "add the role operate of the API key shop; remove the role write of the API key shop"},
	} {
		var got []string
		for _, change := range Parse(nil, first, []byte(secrets.Replace(c.gets))).Compare(report(t, first, c.has)) {
			got = append(got, change.Action+" "+change.What)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("from %q to %q: %q, want %q", c.has, c.gets, got, c.want)
		}
	}
}

// The fingerprints of API keys depend on the peer key, and must not all count as changed with it.
func TestCompare_AcrossPeerKeys(t *testing.T) {
	const keys = "shop read K1"
	for _, c := range []struct {
		has, gets []byte
		want      []string
	}{
		{slices.Concat(first, second), slices.Concat(second, first), []string{Send}},
		{first, second, []string{Add, Remove}},
	} {
		var got []string
		for _, change := range Parse(nil, c.gets, []byte(secrets.Replace(keys))).Compare(report(t, c.has, keys)) {
			got = append(got, change.Action)
			if change.Kind != PeerKey {
				t.Errorf("%+v is no change", change)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestIntersect_KeepsWhatBothPermit(t *testing.T) {
	ours := KeyFile("# ours\nboth read,write 1\nonly read 2\nmoving read 3\nmoving+next read 4\nnarrowed read 5\n")
	theirs := KeyFile("both write,operate 1\nmoving read 4\nnarrowed write 5\nother read 6\n")
	if got, want := ours.Intersect(theirs), KeyFile("# ours\nboth write 1\nmoving read 4\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzKeyFile(f *testing.F) {
	f.Add("# a b\na read x\nb write y\na+next read z\nalone", "a read z\nalone")
	f.Fuzz(func(t *testing.T, text, other string) {
		before := KeyFile(text)
		after := before.With("a", map[string]string{"": "new"})
		for _, name := range before.Names() {
			want := before.Secrets(name)
			if name == "a" {
				want = map[string]string{"": "new"}
			}
			if got := after.Secrets(name); !maps.Equal(got, want) {
				t.Errorf("%s has %q, want %q", name, got, want)
			}
		}

		for _, line := range before.Intersect(KeyFile(other)).lines() {
			if !before.Has(line.secret) || !KeyFile(other).Has(line.secret) {
				t.Errorf("%q is not in both files", line.secret)
			}
		}
	})
}
