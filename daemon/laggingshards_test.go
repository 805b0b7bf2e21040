package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

const (
	appSecret = "0123456789abcdef0123456789abcdef-app"
	lampCount = 80

	// titlesOnly and withSuppliers are patches of the search settings.
	titlesOnly    = `{"search":{"fields":{"supplier":null}}}`
	withSuppliers = `{"search":{"fields":{"supplier":1}}}`
)

// lampShop is a cluster with a sharded collection of lamps, half of which have the supplier Zebrafish.
type lampShop struct {
	rotatingShop
	leader, other, lagging int
	visitor                string // a token that may see only titles
}

func startLampShop(t *testing.T) lampShop {
	secure := startSecure(t, "drills: {enabled: true}\nauth: {key_file: keys, peer_key_file: peer.key}\n", "")
	transport := secure.client("").Transport.(*http.Transport)
	transport.DisableKeepAlives = false
	t.Cleanup(transport.CloseIdleConnections)

	s := lampShop{rotatingShop: rotatingShop{secure: secure, job: &http.Client{Transport: transport}}}
	s.install("app read,write,operate,search " + appSecret + "\n")
	s.healthy(s.job, 0, "Authorization", "Bearer "+appSecret)

	var members api.Members
	if err := json.Unmarshal([]byte(s.send(0, appSecret, "GET", "/cluster/members", "")), &members); err != nil || members.Leader == nil {
		t.Fatalf("no leader: %v", err)
	}
	s.leader = strings.Index("abc", *members.Leader)
	s.other = (s.leader + 1) % 3
	s.lagging = (s.leader + 2) % 3

	claims := jwt.MapClaims{"collections": []string{"shop"}, "attributes": []string{"title"}, "sub": "ann", "exp": time.Now().Add(time.Hour).Unix()}
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
	token.Header["kid"] = "app"
	var err error
	s.visitor, err = token.SignedString([]byte(appSecret))
	if err != nil {
		t.Fatal(err)
	}

	s.createLamps("old")
	s.awaitIndex(s.lagging)
	return s
}

// createLamps creates the collection and its items.
func (s lampShop) createLamps(idPrefix string) {
	s.send(s.leader, appSecret, "PUT", "/collections/shop", `{"sharded":true,"search":{"fields":{"title":3}}}`)

	var items []string
	for i := range lampCount {
		supplier := []string{"Other", "Zebrafish"}[i%2]
		items = append(items, fmt.Sprintf(`{"collection":"shop","id":"%s%d","title":"lamp model%d","supplier":%q}`, idPrefix, i, i, supplier))
	}
	s.send(s.leader, appSecret, "POST", "/items", "["+strings.Join(items, ",")+"]")
}

// awaitIndex returns when a member and all shards reflect the latest writes and settings.
func (s lampShop) awaitIndex(member int) {
	s.send(member, appSecret, "GET", "/search?collection=shop&q=lamp&require=complete&consistency=linearizable", "")
}

// cutOffLagging cuts the lagging member's link to the leader. It still reaches the other follower's shards.
func (s lampShop) cutOffLagging() {
	split := fmt.Sprintf(`{"split":[["%c"],["%c"]],"duration_ms":60000}`, 'a'+s.leader, 'a'+s.lagging)
	s.send(s.leader, appSecret, "POST", "/cluster/partition", split)
}

func (s lampShop) read(member int, secret, path string) (status int, answer api.SearchAnswer) {
	status, body, err := s.ask(s.job, member, "GET", path, "", "Authorization", "Bearer "+secret)
	if err == nil && status == http.StatusOK {
		err = json.Unmarshal([]byte(body), &answer)
	}
	if err != nil {
		s.t.Errorf("GET %s: %v", path, err)
	}
	return status, answer
}

// checkNoLeak searches for the hidden supplier with the visitor's token, both exactly and with a typo.
func (s lampShop) checkNoLeak(member int) {
	for _, word := range []string{"zebrafish", "zebrafich"} {
		_, answer := s.read(member, s.visitor, "/search?collection=shop&explain&q="+word)
		if len(answer.Results) > 0 || len(answer.Corrections) > 0 {
			s.t.Errorf("%s has %d results and the corrections %v", word, len(answer.Results), answer.Corrections)
		}
	}
}

func TestShards_ALaggingMemberLetsNoTokenSearchAHiddenAttribute(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startLampShop(t)
	s.cutOffLagging()
	s.send(s.leader, appSecret, "PATCH", "/collections/shop", withSuppliers)
	s.awaitIndex(s.other)

	s.checkNoLeak(s.lagging)

	// These reads do not depend on what the token may see.
	if status, answer := s.read(s.lagging, appSecret, "/search?collection=shop&q=lamp&limit=100"); len(answer.Results) != lampCount || !answer.Degraded {
		t.Errorf("an ordinary search got %d with %d results, degraded: %t; want all lamps, and a warning", status, len(answer.Results), answer.Degraded)
	}
	if status, answer := s.read(s.lagging, s.visitor, "/search?collection=shop&limit=100"); len(answer.Results) != lampCount {
		t.Errorf("the token's search without words got %d with %d results", status, len(answer.Results))
	}

	// Only some of the shards would find the supplier.
	if status, answer := s.read(s.lagging, appSecret, "/search?collection=shop&q=zebrafish&require=complete"); status != http.StatusServiceUnavailable {
		t.Errorf("a complete search got %d with %d matches", status, len(answer.Results))
	}
}

func TestShards_ChangingTheSettingsLeaksNothingAndFailsNoSearch(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startLampShop(t)

	done := make(chan struct{})
	var readers sync.WaitGroup
	for member := range s.members {
		readers.Go(func() {
			for {
				s.checkNoLeak(member)
				for _, path := range []string{"/search?collection=shop&q=lamp", "/search?collection=shop&q=lamp&require=complete"} {
					if status, answer := s.read(member, appSecret, path); status != http.StatusOK || *answer.Matches != lampCount {
						t.Errorf("%s got %d: %+v", path, status, answer)
					}
				}

				select {
				case <-done:
					return
				default:
				}
			}
		})
	}

	for i := range 100 {
		s.send(s.leader, appSecret, "PATCH", "/collections/shop", []string{withSuppliers, titlesOnly}[i%2])
	}
	close(done)
	readers.Wait()
}

func TestShards_ALaggingMemberDoesNotMixACollectionWithItsSuccessor(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startLampShop(t)
	s.cutOffLagging()
	s.send(s.leader, appSecret, "DELETE", "/collections/shop", "")
	s.createLamps("new")
	s.awaitIndex(s.other)

	for _, path := range []string{"/search?q=lamp&", "/search?", "/feed?"} {
		_, answer := s.read(s.lagging, appSecret, path+"collection=shop&limit=100")
		for _, result := range answer.Results {
			if !strings.HasPrefix(result.ID, "old") {
				t.Errorf("%s returns %s", path, result.ID)
			}
		}
		if len(answer.Results) == 0 || !answer.Degraded {
			t.Errorf("%s has %d results, degraded: %t; want those of the member's own shards", path, len(answer.Results), answer.Degraded)
		}

		// The other follower has responded, so the error must not send the operator there.
		status, body, err := s.ask(s.job, s.lagging, "GET", path+"collection=shop&require=complete", "", "Authorization", "Bearer "+appSecret)
		if status != http.StatusServiceUnavailable || !strings.Contains(body, "a recent change to the collection") {
			t.Errorf("%s with require=complete got %d, %v: %s", path, status, err, body)
		}
	}
}
