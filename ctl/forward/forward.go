// Package forward sends the changes of a feed to another system: to a webhook, or into files.
//
// A target gets every change at least once and in order. The checkpoint of the feed moves when the target has stored
// the changes, so a restart continues there. Files also record what they have themselves.
//
// Callers: tidalctl feeds forward.
package forward

import (
	"bufio"
	"bytes"
	"cmp"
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
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Follower reads a change feed. *client.Client implements it.
type Follower interface {
	Follow(context.Context, client.FeedQuery, func(client.Batch) error) error
}

// Target is where the changes of a feed go.
type Target interface {
	// last returns the position of the last change that the target has; empty: it does not know.
	last() (string, error)
	// send returns nil once the target has stored the changes.
	send(ctx context.Context, changes []api.Change) error
}

// Forwarder sends the changes of a feed to a target.
type Forwarder struct {
	Feed   string
	Target Target
	// Pause is the time between two attempts at first; it doubles up to a minute.
	Pause time.Duration
	// Report receives failures that do not end the forwarding, with what did not happen.
	Report func(what string, err error)
}

// Run forwards changes until ctx ends.
func (f Forwarder) Run(ctx context.Context, from Follower) error {
	after, err := f.Target.last()
	if err != nil {
		return err
	}
	q := client.FeedQuery{Feed: f.Feed, After: after, Checkpoint: true, Lost: func(err error) {
		f.Report("a connection was lost; continuing on another member", err)
	}}
	return from.Follow(ctx, q, func(b client.Batch) error {
		for changes := range slices.Chunk(b.Changes, 100) {
			if err := f.deliver(ctx, changes); err != nil {
				return err
			}
		}
		return nil
	})
}

// deliver sends changes until the target has them, or ctx ends. It reports the first failure of several.
func (f Forwarder) deliver(ctx context.Context, changes []api.Change) error {
	for pause := f.Pause; ; pause = min(2*pause, max(time.Minute, f.Pause)) {
		err := f.Target.send(ctx, changes)
		if err == nil {
			return nil
		}
		if pause == f.Pause && ctx.Err() == nil {
			f.Report("the target did not accept changes; they are sent again until it does", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pause):
		}
	}
}

// To returns the target that a URL names. secretFile has the secret that signs the requests to a webhook.
func To(feed, to, secretFile string) (Target, error) {
	u, err := url.Parse(to)
	switch {
	case err == nil && u.Scheme == "file" && u.Host == "" && filepath.IsAbs(u.Path):
		return &files{dir: u.Path, now: time.Now}, nil
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("the target is neither a URL of http or https, nor one like file:///var/lib/changes") // it may contain a password
	case secretFile == "":
		return nil, errors.New("a webhook needs --secret-file: its requests are signed")
	}
	if _, err := readSecret(secretFile); err != nil {
		return nil, err
	}
	return &webhook{url: to, feed: feed, secretFile: secretFile, http: &http.Client{Timeout: 30 * time.Second}, now: time.Now}, nil
}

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

const (
	partialFile  = "partial"
	maxFileBytes = 64 << 20
	maxFileAge   = 10 * time.Minute
)

// files writes changes to numbered files in a directory. The directory is the record of what was written: after a crash, it
// continues after the last whole line.
type files struct {
	dir string
	now func() time.Time

	partial *os.File // nil: not open
	size    int64
	since   time.Time
}

// numbered returns the names of the complete files, in their order.
func (f *files) numbered() ([]string, error) {
	names, err := filepath.Glob(filepath.Join(f.dir, "[0-9]*.ndjson"))
	slices.Sort(names)
	return names, err
}

// last removes a line that a crash has cut off.
func (f *files) last() (string, error) {
	if err := os.MkdirAll(f.dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(f.dir, partialFile)
	id, size, err := lastLine(path)
	if err == nil {
		err = os.Truncate(path, size)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	names, err := f.numbered()
	if err != nil || id != "" || len(names) == 0 {
		return id, err
	}
	id, _, err = lastLine(names[len(names)-1])
	return id, err
}

// lastLine returns the id in the last whole line of a file, and the size of the file up to there.
func lastLine(path string) (id string, size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return "", 0, err
	}
	defer file.Close()
	for lines := bufio.NewReader(file); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return id, size, nil
		}
		var c api.Change
		if err = cmp.Or(err, json.Unmarshal(line, &c)); err != nil {
			return "", 0, fmt.Errorf("read %s: %w", path, err)
		}
		id, size = c.ID, size+int64(len(line))
	}
}

func (f *files) send(_ context.Context, changes []api.Change) error {
	path := filepath.Join(f.dir, partialFile)
	if f.partial != nil && (f.size >= maxFileBytes || f.now().Sub(f.since) >= maxFileAge) {
		if err := f.complete(path); err != nil {
			return err
		}
	}
	if f.partial == nil {
		file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		f.partial, f.since = file, f.now()
	}
	before, err := f.partial.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	for _, c := range changes {
		if err := enc.Encode(c); err != nil {
			return err
		}
	}
	if _, err = f.partial.Write(b.Bytes()); err == nil {
		err = f.partial.Sync()
	}
	if err != nil { // it is sent again
		return errors.Join(err, f.partial.Truncate(before))
	}
	f.size = before + int64(b.Len())
	return nil
}

// complete gives the partial file its number.
func (f *files) complete(path string) error {
	names, err := f.numbered()
	if err != nil {
		return err
	}
	next := 1
	if len(names) > 0 {
		number, _, _ := strings.Cut(filepath.Base(names[len(names)-1]), ".")
		if next, err = strconv.Atoi(number); err != nil {
			return err
		}
		next++
	}
	err = errors.Join(f.partial.Close(), os.Rename(path, filepath.Join(f.dir, fmt.Sprintf("%09d.ndjson", next))))
	f.partial = nil
	return err
}
