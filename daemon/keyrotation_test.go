package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/former"
	"github.com/tidaldb/tidal/testenv"
)

// The secrets of the API key shop, and its lines in the key file.
const (
	oldSecret = "0123456789abcdef-old"
	newSecret = "0123456789abcdef-new"

	oldLine  = "shop read,write,operate " + oldSecret + "\n"
	nextLine = "shop+next read,write,operate " + newSecret + "\n"
	newLine  = "shop read,write,operate " + newSecret + "\n"
)

// rotatingShop is a cluster with the API key shop and the item i.
type rotatingShop struct {
	*secure
	job *http.Client
}

func startRotatingShop(t *testing.T) rotatingShop {
	s := rotatingShop{secure: startSecure(t, "auth: {key_file: keys, peer_key_file: peer.key}\n", "")}
	s.job = s.client("")

	s.install(oldLine)
	s.healthy(s.job, 0, "Authorization", "Bearer "+oldSecret)
	s.send(0, oldSecret, "POST", "/items", `{"id":"i"}`)
	s.awaitMembers(oldSecret)
	return s
}

func (s rotatingShop) install(keys string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, "keys"), []byte(keys), 0o600); err != nil {
		s.t.Fatal(err)
	}
	for _, d := range s.members {
		d.reloader.Check()
	}
}

// send repeats a request until a member accepts it, because the leader may change on a busy machine.
func (s rotatingShop) send(member int, secret, method, path, body string) (response string) {
	s.t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
		status, text, err := s.ask(s.job, member, method, path, body, "Authorization", "Bearer "+secret)
		if err == nil && status < http.StatusMultipleChoices {
			return text
		}
		response = text
	}
	s.t.Errorf("%s %s: %s", method, path, response)
	return ""
}

// awaitMembers returns when every member has applied all earlier writes.
func (s rotatingShop) awaitMembers(secret string) {
	s.t.Helper()
	for member := range s.members {
		s.send(member, secret, "GET", "/items/i?consistency=linearizable", "")
	}
}

func (s rotatingShop) sendEvent(member int, secret string, event int) {
	s.t.Helper()
	s.send(member, secret, "POST", "/signals", fmt.Sprintf(`{"item":"i","signal":"view","key":"event-%d"}`, event))
}

func (s rotatingShop) wantViews(when, secret string, want uint64) {
	s.t.Helper()
	var got api.ItemAnswer
	err := json.Unmarshal([]byte(s.send(0, secret, "GET", "/items/i?consistency=linearizable", "")), &got)
	if count := got.Signals["view"].Count; err != nil || count != want {
		s.t.Fatalf("%s, %d events count %d times: %v", when, want, count, err)
	}
}

// A job resumes from its recorded progress, during the rotation of its API key and after it.
func TestDaemon_IdempotencyKeysOutlastARotation(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startRotatingShop(t)

	// Each stage has its own event, so that no stage profits from the repetition in the stage before.
	const events = 3
	for event := range events {
		s.sendEvent(0, oldSecret, event)
	}
	resume := func(when string, event int) {
		t.Helper()
		for member := range s.members {
			s.sendEvent(member, newSecret, event)
		}
		s.wantViews(when, newSecret, events)
	}

	s.install(oldLine + nextLine)
	resume("with both secrets", 0)

	s.install(newLine)
	resume("after the revocation", 1)

	s.install(former.Seal(oldSecret, newSecret, time.Now()).Line() + "\n" + newLine)
	for member := range s.members {
		s.restart(member)
	}
	resume("after a restart of all members", 2)
}

// Two consumers of a queue get the same event, while only one of them has the new secret. No member has applied either request when
// the other arrives.
func TestDaemon_IdempotencyKeysHoldForTwoSecretsAtOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startRotatingShop(t)
	s.install(oldLine + nextLine)

	const events = 30
	for event := range events {
		var consumers sync.WaitGroup
		consumers.Go(func() { s.sendEvent(event%3, oldSecret, event) })
		consumers.Go(func() { s.sendEvent(event/3%3, newSecret, event) })
		consumers.Wait()
	}
	s.wantViews("with both secrets at once", newSecret, events)
}

// The keys of the most other secrets take the largest writes beyond the limits of an entry and of an outbox.
func TestDaemon_LargeWritesStillFitDuringARotation(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startRotatingShop(t)
	keys := []string{oldLine, nextLine, "shop+old read,write,operate 0123456789abcdef-older\n"}
	for i := range former.MaxPerKey {
		keys = append(keys, former.Seal(fmt.Sprint("former secret ", i), oldSecret, time.Now()).Line()+"\n")
	}
	s.install(strings.Join(keys, ""))

	events := func(batch string, userBytes int) string {
		signals := make([]string, api.MaxRecords)
		for i := range signals {
			signals[i] = fmt.Sprintf(`{"item":"i","signal":"view","user":"%0*d","key":"%s%d"}`, userBytes, i%7, batch, i)
		}
		return "[" + strings.Join(signals, ",") + "]"
	}

	for member, secret := range []string{oldSecret, newSecret, newSecret} {
		s.send(member, secret, "POST", "/signals", events("a", 200))
		s.send(member, secret, "POST", "/signals?ack=local", events("b", 80))
	}

	for _, d := range s.members {
		box, err := d.member.Outbox()
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "the delivery of an outbox", func() bool { return box.Status().Pending == 0 })
	}
	s.wantViews("after the largest writes", newSecret, 2*api.MaxRecords)
}
