package daemon

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// A job resumes from its recorded progress, during the rotation of its API key and after it.
func TestDaemon_IdempotencyKeysOutlastARotation(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const before, after = "0123456789abcdef-old", "0123456789abcdef-new"
	s := startSecure(t, "auth: {key_file: keys, peer_key_file: peer.key}\n", "")
	job := s.client("")

	install := func(keys string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(s.dir, "keys"), []byte(keys), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, d := range s.members {
			d.reloader.Check()
		}
	}

	// send repeats a request until a member accepts it, because the leader may change on a busy machine.
	send := func(member int, secret, method, path, body string) (response string) {
		t.Helper()
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
			status, text, err := s.ask(job, member, method, path, body, "Authorization", "Bearer "+secret)
			if err == nil && status < http.StatusMultipleChoices {
				return text
			}
			response = text
		}
		t.Fatalf("%s %s: %s", method, path, response)
		return ""
	}

	// resume sends the same event to each member, once that member has applied all earlier writes.
	resume := func(when, secret string) {
		t.Helper()
		const item = "/items/i?consistency=linearizable"
		for member := range s.members {
			send(member, secret, "GET", item, "")
			send(member, secret, "POST", "/signals", `{"item":"i","signal":"view","key":"event-1"}`)
		}

		var got api.ItemAnswer
		err := json.Unmarshal([]byte(send(0, secret, "GET", item, "")), &got)
		if count := got.Signals["view"].Count; err != nil || count != 1 {
			t.Fatalf("%s, the event counts %d times: %v", when, count, err)
		}
	}

	install("shop read,write,operate " + before)
	s.healthy(job, 0, "Authorization", "Bearer "+before)
	send(0, before, "POST", "/items", `{"id":"i"}`)
	resume("before the rotation", before)

	install("shop read,write,operate " + before + "\nshop+next read,write,operate " + after)
	resume("with both secrets", after)

	install("shop read,write,operate " + after)
	resume("after the revocation", after)
}
