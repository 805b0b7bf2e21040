package daemon

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// collection=* erases a user in replicated and in sharded collections, through a follower, and change feeds report it for each
// collection: also for one that stored nothing, whose signals consumers have received.
func TestUsers_AreErasedEverywhere(t *testing.T) {
	testenv.Slow(t)
	r := startRegions(t, "us-east", "us-west", "ap-south")
	_, others := r.leader()
	at := others[0]
	r.must(at, "PUT", "/collections/parts", `{"sharded":true}`, nil)
	r.must(at, "PUT", "/collections/plain", `{"personal_feeds":false}`, nil)
	r.must(at, "PUT", "/feeds/all", `{"prefix":"a"}`, nil)
	for _, c := range []string{"default", "parts"} {
		r.must(at, "POST", "/items", fmt.Sprintf(`{"id":"a","collection":%q}`, c), nil)
		r.must(at, "POST", "/hardnegs", fmt.Sprintf(`[{"item":"a","collection":%q,"user":"ada","op":"hide"},{"item":"a","collection":%[1]q,"user":"bob","op":"hide"}]`, c), nil)
	}
	r.must(at, "POST", "/signals", `{"item":"a","collection":"plain","user":"ada","signal":"view"}`, nil)
	r.untilCopies(0)

	index := r.must(at, "DELETE", "/users/ada?collection=*", "", nil).Get(api.HeaderIndex)
	for _, c := range []string{"default", "parts"} {
		for user, want := range map[string][]string{"ada": {"a"}, "bob": nil} {
			if got := ids(r.feedOf(at, "collection="+c+"&user="+user+"&min_index="+index)); !slices.Equal(got, want) {
				t.Errorf("the feed of %s in %s is %q, want %q", user, c, got, want)
			}
		}
	}
	_, body := request(t, "GET", "http://"+r.at[at].http+"/feeds/all/events?kind=delete_user", "")
	var got []string
	for line := range strings.Lines(body) {
		var c api.Change
		if err := json.Unmarshal([]byte(line), &c); err != nil {
			t.Fatal(err)
		}
		if !c.IsMessage() {
			got = append(got, c.User+" in "+c.Collection)
		}
	}
	if want := []string{"ada in default", "ada in parts", "ada in plain"}; !slices.Equal(got, want) {
		t.Errorf("the change feed deletes %q, want %q", got, want)
	}
}
