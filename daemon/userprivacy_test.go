package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

func parseChanges(t *testing.T, body string) (all []api.Change) {
	t.Helper()
	for line := range strings.Lines(body) {
		var c api.Change
		if err := json.Unmarshal([]byte(line), &c); err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	return all
}

// deletionsIn returns the user deletions that a change feed reveals, by id or by the hash of one of users.
func deletionsIn(t *testing.T, body string, users []string) (found []string) {
	t.Helper()
	for _, c := range parseChanges(t, body) {
		if c.Kind == api.KindDeleteUser {
			found = append(found, c.User+" in "+c.Collection)
		}

		for _, fact := range c.Applied {
			d := fact.DeletedUser
			if d == nil {
				continue
			}

			var salt []byte
			if _, err := fmt.Sscanf(d.Salt, "%x", &salt); err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(users, func(id string) bool { return fmt.Sprintf("%x", entity.Salt(salt).User(id)) == d.UserHash })
			switch {
			case i < 0:
				found = append(found, d.UserHash)
			case d.Everywhere:
				found = append(found, users[i]+" everywhere")
			default:
				found = append(found, users[i]+" in "+c.Collection)
			}
		}
	}
	slices.Sort(found)
	return found
}

func TestUsers_LimitedKeyLearnsOnlyOfItsOwnUsersDeletions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startSharedCluster(t)
	c.create("payroll", `{}`)
	view := func(collection, user string) {
		c.operate("POST", "/signals", fmt.Sprintf(`{"collection":%q,"item":"a","signal":"view","user":%q}`, collection, user))
	}
	view("payroll", "clerk")
	view("parts", "buyer")
	c.operate("POST", "/hardnegs", `{"collection":"parts","item":"a","user":"hider","op":"hide"}`)
	view("posts", "forgotten")
	c.operate("PATCH", "/collections/posts", `{"personal_feeds":false}`)
	view("posts", "unstored")

	start := parseChanges(t, c.operate("GET", "/feeds/default/events", ""))
	since := "/feeds/default/events?applied&after=" + start[len(start)-1].ID
	const snapshot = "/feeds/default/events?applied&after=snapshot"

	users := []string{"buyer", "clerk", "forgotten", "hider", "mistyped", "unstored"}
	for _, user := range users {
		c.operate("DELETE", "/users/"+user+"?collection=*", "")
	}
	if got := deletionsIn(t, c.operate("GET", since, ""), users); !slices.Contains(got, "clerk in posts") {
		t.Errorf("an unlimited key's change feed has only %q", got)
	}

	// An import of these tombstones must not reveal them either.
	export := c.operate("GET", snapshot+"&kind=applied&collection=posts", "")
	var tombstones strings.Builder
	for line := range strings.Lines(export) {
		if strings.Contains(line, `"everywhere":true`) {
			tombstones.WriteString(line)
		}
	}
	if got := deletionsIn(t, tombstones.String(), users); len(got) != len(users) {
		t.Fatalf("an unlimited key's export has only %q", got)
	}
	c.operate("POST", "/ingest?lines=feed", tombstones.String())

	want := []string{"buyer in parts", "forgotten in posts", "hider in parts", "unstored in posts"}
	for hop := range 2 {
		for _, path := range []string{since, snapshot} {
			status, body := c.try(hop, probe{route: "GET /feeds/{name}/events", path: path})
			if got := deletionsIn(t, body, users); status != http.StatusOK || !slices.Equal(got, want) {
				t.Errorf("%s, hop %d = %d %q, want %q", path, hop, status, got, want)
			}
		}
	}

	// Copied totals include signals whose users are unknown.
	c.operate("POST", "/ingest?lines=feed", `{"id":"00000000-1","kind":"totals","collection":"posts","item":"a","totals":{"view":{"count":1,"weight":1,"at":"2020-01-01T00:00:00Z"}}}`)
	c.operate("DELETE", "/users/elsewhere?collection=*", "")
	_, body := c.try(0, probe{route: "GET /feeds/{name}/events", path: since})
	if got := deletionsIn(t, body, users); !slices.Contains(got, "elsewhere in posts") || slices.Contains(got, "elsewhere in parts") {
		t.Errorf("after a copy into posts, the limited key learns of %q", got)
	}
}

func TestUsers_DeletionMustNameOneOfSeveralCollections(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startSharedCluster(t)
	const aloneSecret = "0123456789abcdef0123456789abcdef-alone"
	c.install(oldLine + "alone read:default,write:default " + aloneSecret + "\n")
	const line = `{"kind":"delete_user","user":"ada"}`

	for member := range c.members {
		source := fmt.Sprintf("/sources/s%d", member)
		for _, tc := range []struct {
			secret, method, path, body string
			refused                    bool
		}{
			{oldSecret, "DELETE", "/users/ada", "", true},
			{oldSecret, "POST", "/ingest", line, true},
			{oldSecret, "POST", source, line, true},
			{oldSecret, "DELETE", "/users/ada?collection=default", "", false},
			{aloneSecret, "DELETE", "/users/ada", "", false},
			{aloneSecret, "POST", "/ingest", line, false},
		} {
			status, body, err := c.ask(c.job, member, tc.method, tc.path, tc.body, "Authorization", "Bearer "+tc.secret)
			refused := strings.Contains(body, "several collections")
			succeeded := status < http.StatusMultipleChoices && !strings.Contains(body, `"code"`)
			if err != nil || refused != tc.refused || succeeded == tc.refused {
				t.Errorf("%s %s on member %d = %d %s, %v; want refused: %t", tc.method, tc.path, member, status, body, err, tc.refused)
			}
		}
	}

	// A source's collection is the default for its lines.
	c.operate("POST", "/hardnegs", `{"collection":"posts","item":"a","user":"ada","op":"hide"}`)
	c.operate("POST", "/sources/s?collection=posts", line)
	if got := c.operate("GET", "/users/ada?collection=posts&consistency=linearizable", ""); !strings.Contains(got, `"hidden":[]`) {
		t.Errorf("after a deletion through a source of posts, ada has %s", got)
	}
}
