package forward

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// fed is a follower that passes one batch with some changes.
type fed []api.Change

func (f fed) Follow(_ context.Context, q client.FeedQuery, handle func(client.Batch) error) error {
	if !q.Checkpoint {
		return errors.New("the progress is not stored")
	}
	return handle(client.Batch{Changes: f[slices.IndexFunc(f, func(c api.Change) bool { return c.ID == q.After })+1:]})
}

func someChanges(n int) fed {
	var all fed
	for i := range n {
		all = append(all, api.Change{ID: fmt.Sprintf("h-%d-0", i+1), Kind: api.KindItem, Item: fmt.Sprint("i", i+1), Attrs: json.RawMessage(`{"t":"<>"}`)})
	}
	return all
}

// A webhook gets every change in order, signed, and again after it has failed. The secret may be replaced meanwhile.
func TestForward_ToAWebhook(t *testing.T) {
	t.Parallel()
	secret, file := []byte("0123456789abcdef01234567"), filepath.Join(t.TempDir(), "key")
	put := func() {
		if err := os.WriteFile(file, []byte("whsec_"+base64.StdEncoding.EncodeToString(secret)+"\n"), 0o600); err != nil {
			t.Error(err)
		}
	}
	put()
	var got []string
	requests := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		mac := hmac.New(sha256.New, secret)
		fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("webhook-id"), r.Header.Get("webhook-timestamp"), body)
		if want := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)); err != nil || r.Header.Get("webhook-signature") != want {
			t.Errorf("signature %q, want %q (%v)", r.Header.Get("webhook-signature"), want, err)
		}
		if requests++; requests == 2 || requests == 3 {
			secret = []byte("another secret of the webhook")
			put()
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		var events []struct{ SpecVersion, ID, Source, Type, Subject string }
		if err := json.Unmarshal(body, &events); err != nil {
			t.Error(err)
		}
		for _, e := range events {
			got = append(got, e.Subject)
			if e.SpecVersion != "1.0" || e.Source != "/feeds/search" || e.Type != "tidal.item" || e.ID == "" {
				t.Errorf("event %+v", e)
			}
		}
	}))
	defer s.Close()
	to, err := To("search", s.URL, file)
	if err != nil {
		t.Fatal(err)
	}
	to.(*webhook).http = s.Client() // a parallel test closes the connections of the default transport
	all, reported := someChanges(250), 0
	f := Forwarder{Report: func(string, error) { reported++ }, Feed: "search", Target: to, Pause: time.Microsecond}
	if err := f.Run(t.Context(), all); err != nil {
		t.Fatal(err)
	}
	if len(got) != 250 || got[0] != "i1" || got[249] != "i250" || requests != 5 || reported != 1 {
		t.Errorf("%d changes in %d requests, %d reports; want 250, 5 and 1", len(got), requests, reported)
	}
}

// Files have each change once, also if a crash has cut off the last line. A numbered file no longer changes.
func TestForward_ToFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "changes")
	now := time.Unix(0, 0)
	forward := func(n int) {
		t.Helper()
		to := &files{dir: dir, now: func() time.Time { return now }}
		if err := (Forwarder{Feed: "f", Target: to}).Run(t.Context(), someChanges(n)); err != nil {
			t.Fatal(err)
		}
		now = now.Add(maxFileAge)
		if n == 4 { // the same process continues
			if err := to.send(t.Context(), someChanges(5)[4:]); err != nil {
				t.Fatal(err)
			}
		}
	}
	read := func(name string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		var items []string
		for line := range strings.Lines(string(b)) {
			var c api.Change
			if err := json.Unmarshal([]byte(line), &c); err != nil {
				t.Fatalf("%s: %q: %v", name, line, err)
			}
			items = append(items, c.Item)
		}
		return strings.Join(items, " ")
	}
	forward(2)
	partial, err := os.OpenFile(filepath.Join(dir, partialFile), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := partial.WriteString(`{"id":"h-3-0","ki`); err != nil {
		t.Fatal(err)
	}
	if err := partial.Close(); err != nil {
		t.Fatal(err)
	}
	forward(4)
	if whole, rest := read("000000001.ndjson"), read(partialFile); whole != "i1 i2 i3 i4" || rest != "i5" {
		t.Errorf("files %q and %q", whole, rest)
	}
}

func TestForward_RefusesTargets(t *testing.T) {
	t.Parallel()
	short := filepath.Join(t.TempDir(), "short")
	if err := os.WriteFile(short, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ url, secret, want string }{
		{"search", short, "neither"},
		{"file://host/dir", "", "neither"},
		{"http://a", "", "needs --secret-file"},
		{"http://a", short, "expected at least 24"},
		{"http://a", short + "x", "no such file"},
	} {
		if _, err := To("f", tc.url, tc.secret); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s with %q: %v, want %q", tc.url, tc.secret, err, tc.want)
		}
	}
}

// The URL of a webhook can contain a password, and often contains a secret. No error repeats it.
func TestForward_HidesTheURL(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close") // the next request must connect again
		w.WriteHeader(http.StatusForbidden)
	}))
	host := strings.TrimPrefix(s.URL, "http://")
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("0123456789abcdef01234567"), 0o600); err != nil {
		t.Fatal(err)
	}
	to, err := To("search", "http://user:pass-secret@"+host+"/path-secret?key=query-secret", file)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"403", "refused"} {
		err := to.send(t.Context(), someChanges(1))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), host) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v; want %s and no secret", err, want)
		}
		s.Close()
	}
	if _, err := To("search", "htps://user:pass-secret@"+host, file); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a wrong URL: %v", err)
	}
}
