package httpd_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// rotating runs a member whose API key shop has the secrets old and new.
func rotating(t *testing.T) *node {
	shop := auth.Principal{Name: "shop", Roles: auth.Roles()}
	keys := map[string]auth.Principal{"old": shop, "new": shop, "blog": {Name: "blog", Roles: auth.Roles()}}
	others := map[string][]string{"old": {"new"}, "new": {"old"}}
	leader := start(t, options{keys: keys, others: others}, "a")[0]
	leader.member.Activate(t, ident.Eager)
	return leader
}

// sendAs posts a write that must succeed. An empty idempotency key is none.
func (n *node) sendAs(secret, path, body, key string) {
	n.t.Helper()
	header := []string{"Authorization", "Bearer " + secret}
	if key != "" {
		header = append(header, "Idempotency-Key", key)
	}
	if g := n.do("POST", path, body, header...); g.status >= http.StatusMultipleChoices {
		n.t.Fatalf("%s with the secret %s: %d %s", path, secret, g.status, g.body)
	}
}

func (n *node) viewsOfItem(t *testing.T) uint64 {
	t.Helper()
	item := decode[api.ItemAnswer](t, wantStatus(t, n.get("/items/i", "Authorization", "Bearer new"), http.StatusOK))
	return item.Signals["view"].Count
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

func TestIdempotencyKeys_OfTwoSecrets(t *testing.T) {
	t.Parallel()
	const (
		keyedView = `{"item":"i","signal":"view","key":"event-1"}`
		otherView = `{"item":"i","signal":"view","user":"ann"}`
		line      = `{"kind":"signal","item":"i","signal":"view","key":"event-1"}` + "\n"
	)
	type request struct{ path, body, key string }
	mixed := request{"/signals", "[" + keyedView + "," + view + "]", "batch-1"}

	for name, c := range map[string]struct {
		withOld, withNew request
		views            uint64
	}{
		"a write with keys in the header and in a record": {mixed, mixed, 2},
		"a different request with the key":                {request{"/signals", view, "k"}, request{"/signals", otherView, "k"}, 2},
		"a line of a source":                              {request{"/signals", keyedView, ""}, request{"/sources/s?from=0", line, ""}, 1},
	} {
		leader := rotating(t)
		leader.sendAs("old", "/items", `{"id":"i"}`, "")
		leader.sendAs("old", c.withOld.path, c.withOld.body, c.withOld.key)
		leader.sendAs("new", c.withNew.path, c.withNew.body, c.withNew.key)
		if got := leader.viewsOfItem(t); got != c.views {
			t.Errorf("%s: got %d views, want %d", name, got, c.views)
		}
	}
}

func TestPatch_WithTheKeyOfADifferentRequestOfAnotherSecret(t *testing.T) {
	t.Parallel()
	leader := rotating(t)
	leader.sendAs("old", "/items", `{"id":"i"}`, "")
	for _, secret := range []string{"old", "new", "old"} {
		g := leader.do("PATCH", "/items/i", fmt.Sprintf(`{"by":%q}`, secret), "Authorization", "Bearer "+secret, "Idempotency-Key", "k")
		wantStatus(t, g, http.StatusOK)
	}

	item := decode[api.ItemAnswer](t, wantStatus(t, leader.get("/items/i", "Authorization", "Bearer new"), http.StatusOK))
	if got := string(item.Attrs); got != `{"by":"new"}` {
		t.Errorf("the item has the attributes %s", got)
	}
}

func TestPatch_IsARepetitionInACollectionThatWasRestoredUnderAnotherName(t *testing.T) {
	t.Parallel()
	leader := rotating(t)
	leader.sendAs("old", "/items", `{"id":"i","stock":3}`, "")

	// Such a receipt travels without its body, which was computed with the former name.
	now := time.Now().UnixMilli()
	used := command.UsedKey{Period: entity.PeriodOf(ident.MakeStamp(now)), Hash: command.HashKey("old", "k"), Receipt: entity.Receipt{FirstUsed: now}}
	wait, err := leader.member.Replica().Begin(command.EncodeWrite(command.Write{Records: []command.Record{command.Carried{Fact: used}}}), consensus.AckQuorum)
	if err == nil {
		_, err = wait(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, secret := range []string{"old", "new"} {
		wantStatus(t, leader.do("PATCH", "/items/i", `{"stock":4}`, "Authorization", "Bearer "+secret, "Idempotency-Key", "k"), http.StatusOK)
		item := decode[api.ItemAnswer](t, wantStatus(t, leader.get("/items/i", "Authorization", "Bearer new"), http.StatusOK))
		if got := string(item.Attrs); got != `{"stock":3}` {
			t.Errorf("with the secret %s, the patch was applied again: %s", secret, got)
		}
	}
}
