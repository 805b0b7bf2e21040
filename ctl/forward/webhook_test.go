package forward

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv/ports"
)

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
		_, _ = fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("webhook-id"), r.Header.Get("webhook-timestamp"), body)
		if want := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)); err != nil || r.Header.Get("webhook-signature") != want {
			t.Errorf("signature %q, want %q (%v)", r.Header.Get("webhook-signature"), want, err)
		}
		requests++
		if requests == 2 || requests == 3 {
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
	all, reported := someChanges(250), 0
	f := Forwarder{Report: func(string, error) { reported++ }, Feed: "search", Target: to, Pause: time.Microsecond}
	if err := f.Run(t.Context(), all); err != nil {
		t.Fatal(err)
	}
	if len(got) != 250 || got[0] != "i1" || got[249] != "i250" || requests != 5 || reported != 1 {
		t.Errorf("%d changes in %d requests, %d reports; want 250, 5 and 1", len(got), requests, reported)
	}
}

// The URL of a webhook can contain a password, and often contains a secret. No error repeats it.
func TestForward_HidesTheURL(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer s.Close()
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("0123456789abcdef01234567"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, host := range map[string]string{"403": strings.TrimPrefix(s.URL, "http://"), "refused": ports.Addr(t)} {
		to, err := To("search", "http://user:pass-secret@"+host+"/path-secret?key=query-secret", file)
		if err != nil {
			t.Fatal(err)
		}
		err = to.send(t.Context(), someChanges(1))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), host) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v; want %s and no secret", err, want)
		}
		if _, err := To("search", "htps://user:pass-secret@"+host, file); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("a wrong URL: %v", err)
		}
	}
}
