package forward

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// readSecret returns the key with which requests to a webhook are signed.
func readSecret(file string) ([]byte, error) {
	secret, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("--secret-file: %v", err)
	}
	key := bytes.TrimSpace(secret)
	if encoded, ok := bytes.CutPrefix(key, []byte("whsec_")); ok { // the form of Standard Webhooks
		if key, err = base64.StdEncoding.DecodeString(string(encoded)); err != nil {
			return nil, fmt.Errorf("--secret-file: after whsec_, %s is not base64", file)
		}
	}
	if len(key) < 24 {
		return nil, fmt.Errorf("--secret-file: the secret in %s has %d bytes, expected at least 24", file, len(key))
	}
	return key, nil
}

// webhook gets changes as CloudEvents.
type webhook struct {
	url, feed  string
	secretFile string // read for each request, as the secret may be replaced
	http       *http.Client
	now        func() time.Time
}

// cloudEvent is an event of CloudEvents 1.0 in JSON.
type cloudEvent struct {
	SpecVersion string     `json:"specversion"`
	ID          string     `json:"id"`
	Source      string     `json:"source"`
	Type        string     `json:"type"`
	Subject     string     `json:"subject,omitempty"`
	Time        *time.Time `json:"time,omitempty"`
	Data        api.Change `json:"data"`
}

func (w *webhook) last() (string, error) { return "", nil }

func (w *webhook) send(ctx context.Context, changes []api.Change) error {
	events := make([]cloudEvent, len(changes))
	for i, c := range changes {
		events[i] = cloudEvent{"1.0", c.ID, "/feeds/" + url.PathEscape(w.feed), "tidal." + c.Kind, c.Item, c.At, c}
	}
	body, err := json.Marshal(events)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	key, err := readSecret(w.secretFile)
	if err != nil {
		return err
	}
	id, at := changes[0].ID, strconv.FormatInt(w.now().Unix(), 10)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", id, at, body)
	req.Header.Set("Content-Type", "application/cloudevents-batch+json; charset=UTF-8")
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", at)
	req.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	resp, err := w.http.Do(req)
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // without the URL: its path and query are the secret of many webhooks
	}
	if err != nil {
		return fmt.Errorf("%s: %w", req.URL.Host, err)
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10)) // so that the connection can be used again
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		return fmt.Errorf("%s responded with HTTP %s", req.URL.Host, resp.Status)
	}
	return nil
}
