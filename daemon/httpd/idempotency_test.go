package httpd_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// rotating is a member whose API key shop has the secrets old and new.
func rotating(t *testing.T) *node {
	shop := auth.Principal{Name: "shop", Roles: auth.Roles()}
	keys := map[string]auth.Principal{"old": shop, "new": shop, "blog": {Name: "blog", Roles: auth.Roles()}}
	others := map[string][]string{"old": {"new"}, "new": {"old"}}
	return start(t, options{keys: keys, others: others}, "a")[0]
}

func TestIdempotencyKeys_HoldForBothSecretsOfAnAPIKey(t *testing.T) {
	t.Parallel()
	leader := rotating(t)

	// send returns the index of a write.
	send := func(secret, method, path, body string, header ...string) string {
		t.Helper()
		g := leader.do(method, path, body, append(header, "Authorization", "Bearer "+secret)...)
		if g.status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s with the secret %s: %d %s", method, path, secret, g.status, g.body)
		}
		return g.header.Get(api.HeaderIndex)
	}
	send("old", "POST", "/items", `[{"id":"i"},{"id":"j"}]`)

	for i, request := range []struct{ method, path, body string }{
		{"POST", "/signals", view},
		{"PATCH", "/items/i", `{"stock":4}`},
		{"DELETE", "/items/j", ""},
		{"POST", "/deletions", `{"ids":["j"]}`},
	} {
		for _, secrets := range [][2]string{{"old", "new"}, {"new", "old"}} {
			key := []string{"Idempotency-Key", fmt.Sprint(i, secrets[0])}
			first := send(secrets[0], request.method, request.path, request.body, key...)
			if again := send(secrets[1], request.method, request.path, request.body, key...); again != first {
				t.Errorf("%v with the secrets %v: the indexes are %s and %s", request, secrets, first, again)
			}
			if other := send("blog", request.method, request.path, request.body, key...); other == first {
				t.Errorf("%v: the write of another API key is taken for a repetition", request)
			}
		}
	}
}

func TestRecordKeys_HoldForBothSecretsOfAnAPIKey(t *testing.T) {
	t.Parallel()
	leader := rotating(t)
	const signal = `{"item":"i","signal":"view","key":"event-1"}`
	withOld, withNew := []string{"Authorization", "Bearer old"}, []string{"Authorization", "Bearer new"}
	wantStatus(t, leader.do("POST", "/items", `{"id":"i"}`, withOld...), http.StatusCreated)
	wantStatus(t, leader.do("POST", "/signals", signal, withOld...), http.StatusNoContent)

	wantStatus(t, leader.do("POST", "/signals", "["+signal+`,{"item":"i","signal":"view","key":"event-2"}]`, withNew...), http.StatusOK)
	wantStatus(t, leader.do("POST", "/signals?ack=local", signal, withNew...), http.StatusAccepted)
	lines := leader.ingest("", withNew...)
	lines.send(`{"kind":"signal","item":"i","signal":"view","key":"event-1"}`)
	lines.ack()

	item := decode[api.ItemAnswer](t, wantStatus(t, leader.get("/items/i", withNew...), http.StatusOK))
	if got := item.Signals["view"].Count; got != 2 {
		t.Errorf("two events count %d times", got)
	}
}
