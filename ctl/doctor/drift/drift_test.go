package drift

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/config"
)

func TestRules_NameSettingsThatExist(t *testing.T) {
	c, err := config.Parse("", nil, config.Flags{}, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	for rule, keys := range rules {
		for _, key := range keys {
			if _, ok := c.Settings()[key]; !ok || RuleOf(key) != rule {
				t.Errorf("%s is no setting, or has two rules", key)
			}
		}
	}
}

func TestSettings_IgnoresAKeyThatAReleaseLacks(t *testing.T) {
	all := Settings([]Member{
		{"a", api.Setup{Settings: map[string]string{"shards.copies": "1"}}},
		{"b", api.Setup{Settings: map[string]string{"shards.copies": "2", "later": ""}}},
		{"c", api.Setup{Settings: map[string]string{"shards.copies": "2", "later": ""}}},
	})
	if got, want := fmt.Sprint(all, all[1].Outliers()), "[later is unset on b, c shards.copies is 2 on b, c and 1 on a] [a]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCredentials_FindsWhatOnlySomeMembersHave(t *testing.T) {
	key := func(fingerprint string, roles ...string) []api.APIKey {
		return []api.APIKey{{Name: "shop", Roles: roles, Fingerprint: fingerprint}}
	}
	ca := []api.Certificate{{Subject: "CN=ca", Fingerprint: "1"}}
	for name, tc := range map[string]struct {
		a, b       api.Setup
		differ     string
		uncompared bool
	}{
		"roles in another order": {a: api.Setup{APIKeys: key("1", "read", "write")}, b: api.Setup{APIKeys: key("1", "write", "read")}},
		"other roles":            {a: api.Setup{APIKeys: key("1", "read")}, b: api.Setup{APIKeys: key("1", "write")}, differ: "api_key api_key"},
		"another secret":         {a: api.Setup{APIKeys: key("1", "read")}, b: api.Setup{APIKeys: key("2", "read")}, differ: "api_key api_key"},
		"no keys at all":         {a: api.Setup{APIKeys: key("1", "read")}, differ: "api_key"},
		"short secrets":          {a: api.Setup{APIKeys: key("", "read")}, b: api.Setup{APIKeys: key("", "read")}, uncompared: true},
		"a former peer key":      {a: api.Setup{PeerKeys: []string{"new", "old"}}, b: api.Setup{PeerKeys: []string{"new"}}, differ: "peer_key"},
		"a former client CA":     {a: api.Setup{ClientAuthorities: ca}, differ: "client_authority"},
		"own certificates":       {a: api.Setup{Chain: ca}, b: api.Setup{Chain: []api.Certificate{{Fingerprint: "2"}}}},
		"different peer keys are sent": {
			a: api.Setup{PeerKeys: []string{"new", "old"}, APIKeys: key("1", "read")}, b: api.Setup{PeerKeys: []string{"old", "new"}, APIKeys: key("2", "read")},
			uncompared: true,
		},
	} {
		members := []Member{{"a", tc.a}, {"b", tc.b}}
		var differ []string
		for _, c := range Credentials(members) {
			if len(c.Lacking) > 0 {
				differ = append(differ, c.Kind)
			}
		}
		if why := Uncompared(members); strings.Join(differ, " ") != tc.differ || (why != "") != tc.uncompared {
			t.Errorf("%s: %v differ, and uncompared is %q", name, differ, why)
		}
	}
}

func TestRefusal(t *testing.T) {
	signedBy := func(issuer string, trusted ...string) api.Setup {
		s := api.Setup{Chain: []api.Certificate{{Subject: "member"}, {Subject: issuer}}}
		for _, subject := range trusted {
			s.Authorities = append(s.Authorities, api.Certificate{Subject: subject})
		}
		return s
	}
	keys := func(all ...string) api.Setup { return api.Setup{PeerKeys: all} }
	for _, tc := range []struct {
		a, b api.Setup
		want string
	}{
		{keys("old", "new"), keys("old"), ""},
		{keys("new", "old"), keys("old"), "peer key"},
		{keys(), keys("old"), "peer key"},
		{signedBy("old", "old", "new"), signedBy("new", "old", "new"), ""},
		{signedBy("old", "old"), signedBy("new", "old", "new"), "does not trust the other's CA"},
		{signedBy("public"), signedBy("another public"), ""},
		{signedBy("old", "old"), api.Setup{}, "TLS"},
	} {
		for _, got := range []string{Refusal(tc.a, tc.b), Refusal(tc.b, tc.a)} {
			if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
				t.Errorf("%+v and %+v: %q, want %q", tc.a, tc.b, got, tc.want)
			}
		}
	}
}

func TestNeeded_LeavesOutAuthoritiesThatWereReplaced(t *testing.T) {
	cert := func(subject string, expires int64) api.Certificate {
		return api.Certificate{Subject: subject, ExpiresAt: time.Unix(expires, 0)}
	}
	a := Member{"a", api.Setup{
		Chain:             []api.Certificate{cert("a", 50), cert("new", 60)},
		Authorities:       []api.Certificate{cert("unused", 1), cert("new", 60), cert("of b", 7)},
		ClientAuthorities: []api.Certificate{cert("users", 2), cert("users", 70), cert("partners", 8)},
	}}
	b := Member{"b", api.Setup{Chain: []api.Certificate{cert("b", 50), cert("of b", 90)}}}

	var ends []int64
	for _, c := range Needed(a, []Member{a, b}) {
		ends = append(ends, c.ExpiresAt.Unix())
	}
	slices.Sort(ends)
	if got, want := slices.Compact(ends), []int64{7, 8, 50, 60, 70}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRules_AreInTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/before-a-restart.md")
	if err != nil {
		t.Fatal(err)
	}
	for rule, title := range map[Rule]string{MustAgree: "must be equal", ShouldAgree: "should be equal"} {
		row := "| " + title + " | `" + strings.Join(rules[rule], "`, `") + "` |"
		if !strings.Contains(string(page), row) {
			t.Errorf("the page lacks the row\n%s", row)
		}
	}
}
