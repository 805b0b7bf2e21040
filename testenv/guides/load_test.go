//go:build full || soak

package guides

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv"
)

// load is an application and a console. It repeats no request, and makes a new connection for each, so that it notices every moment
// in which a member refuses a certificate or a key.
type load struct {
	t    *testing.T
	stop func()

	mu      sync.Mutex // is held during a request
	members []string
	key     string
	http    *http.Client
	written []string // the ids of the items that were acknowledged
}

func startLoad(t *testing.T, key, authorities string, members ...string) *load {
	l := &load{t: t, members: members}
	l.useCredentials(key, authorities)

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for round := 0; client.Sleep(ctx, 20*time.Millisecond) == nil; round++ {
			if err := l.play(round); err != nil {
				t.Errorf("a request has failed: %v", err)
				return
			}
		}
	})
	l.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(l.stop)
	return l
}

// useCredentials gives the application a key, and a copy of the file with the authorities.
func (l *load) useCredentials(key, authorities string) {
	text, err := os.ReadFile(authorities)
	if err != nil {
		l.t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.key = key
	l.http = &http.Client{Timeout: testenv.Budget(), Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
}

func (l *load) useMembers(members ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.members = members
}

// play writes an item through one member, and has that member ask all the others, as the console does.
func (l *load) play(round int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	member := l.members[round%len(l.members)]

	id := fmt.Sprint("item-", round)
	if err := l.send(member, http.MethodPost, "/items", `{"id":"`+id+`"}`); err != nil {
		return err
	}
	l.written = append(l.written, id)

	for _, path := range []string{"/cluster/status", "/cluster/vitals"} {
		if err := l.send(member, http.MethodGet, path, ""); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) send(member, method, path, body string) error {
	req, err := http.NewRequestWithContext(context.Background(), method, "https://"+member+".example:9500"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+l.key)
	resp, err := l.http.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()

	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s on %s: status %d: %s", method, path, member, resp.StatusCode, text)
	}
	return err
}
