package forward

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// The defaults and limits of WebhookOptions.
const (
	DefaultRequestTimeout = 30 * time.Second
	DefaultBatchSize      = 100
	MaxBatchSize          = 10_000
	DefaultBatchBytes     = 256 << 10
	MaxBatchBytes         = 64 << 20
)

// smallerFor is how long requests stay smaller after one was refused for its size. The receiver's limit may be raised, or the
// size may not have been the reason.
const smallerFor = time.Minute

// ErrGone is wrapped by the error that Forwarder.Run returns when a webhook responds with 410 Gone.
var ErrGone = errors.New("it no longer accepts changes")

var (
	errTooLarge = errors.New("responded with HTTP 413 Content Too Large")
	errHungUp   = errors.New("closed the connection without a response")
)

// WebhookOptions configures a webhook. Numeric fields that are zero use their defaults.
type WebhookOptions struct {
	// URLFile is a file that contains the URL, as an alternative to passing it to Webhook. Errors then reveal
	// no part of the URL. The file is reread for each request.
	URLFile string
	// SecretFiles contain the signing keys. At least one is required. They are reread for each request.
	SecretFiles []string
	// Header is sent with each request.
	Header http.Header
	// HeaderFiles contain additional headers, one "Name: value" per line. They are reread for each request.
	HeaderFiles []string
	// Timeout bounds one request, from the connection to the response.
	Timeout time.Duration
	// BatchSize is the maximum number of changes per request, up to MaxBatchSize.
	BatchSize int
	// BatchBytes is the maximum size of a request body, up to MaxBatchBytes. A larger change is sent on its
	// own.
	BatchBytes int
}

// webhook delivers changes as CloudEvents, following the Standard Webhooks specification.
type webhook struct {
	url                      *url.URL
	urlFile                  *settingsFile // nil if url is fixed
	feed                     string
	secretFiles, headerFiles []*settingsFile
	fixed                    http.Header
	limits
	// transport is used directly, because an http.Client would follow redirects and include the URL in its
	// errors.
	transport http.RoundTripper

	pace pace
	// smaller replaces batchBytes until smallerUntil.
	smaller      int
	smallerUntil time.Time
	// hangsUp is set if the receiver closed the connection instead of responding to the last request.
	// tooLargeHangsUp is set if the request size appears to be the cause.
	hangsUp, tooLargeHangsUp bool

	// failed holds the changes from the last send if it failed. done counts how many of them were delivered,
	// and next is the request to retry.
	failed []api.Change
	done   int
	next   message

	search refusalSearch
}

// Webhook returns a target that posts feed's changes to the HTTP or HTTPS URL to. It validates the options
// and reads their files, but does not connect. Errors never include a secret, a header value, or any part of
// the URL other than its host.
func Webhook(feed, to string, o WebhookOptions) (Target, error) {
	u, err := parseWebhookURL(to)
	switch {
	case o.URLFile == "" && err != nil:
		return nil, err
	case o.URLFile != "" && to != "":
		return nil, errors.New("a webhook needs either a URL or --url-file, not both")
	case strings.Contains(o.URLFile, "://"):
		return nil, errors.New("--url-file takes a file name, not a URL")
	case len(o.SecretFiles) == 0 || slices.Contains(o.SecretFiles, ""):
		return nil, errors.New("a webhook needs --secret-file: its requests are signed")
	}
	limits, err := makeLimits(o.Timeout, o.BatchSize, o.BatchBytes)
	if err != nil {
		return nil, err
	}
	w := &webhook{
		url: u, feed: feed, fixed: http.Header{}, limits: limits,
		transport: &http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			IdleConnTimeout:        90 * time.Second,
			MaxResponseHeaderBytes: 1 << 20,
			ForceAttemptHTTP2:      true,
			// An HTTP/2 connection survives a request timeout, so without pings every retry would reuse a
			// dead one.
			HTTP2: &http.HTTP2Config{SendPingTimeout: 15 * time.Second},
		},
	}
	if o.URLFile != "" {
		w.urlFile = &settingsFile{path: o.URLFile}
	}
	for name, values := range o.Header {
		for _, value := range values {
			if err := checkHeader(name, value); err != nil {
				return nil, err
			}
			w.fixed.Add(name, value)
		}
	}
	for _, path := range o.SecretFiles {
		w.secretFiles = append(w.secretFiles, &settingsFile{path: path})
	}
	for _, path := range o.HeaderFiles {
		w.headerFiles = append(w.headerFiles, &settingsFile{path: path})
	}
	if _, err := w.request(context.Background(), message{}); err != nil {
		return nil, err
	}
	return w, nil
}

func (w *webhook) take(changes []api.Change) int { return min(len(changes), w.batchSize) }

// send posts changes, in several requests if necessary. If it is called with the same changes after an error,
// it resumes with the exact request that failed.
func (w *webhook) send(ctx context.Context, changes []api.Change) error {
	if !reflect.DeepEqual(changes, w.failed) {
		w.done, w.next = 0, message{}
		w.search = refusalSearch{}
	}
	w.failed = nil
	for w.done < len(changes) {
		if err := w.advance(ctx, changes[w.done:]); err != nil {
			w.failed = slices.Clone(changes)
			return err
		}
	}
	return nil
}

func (w *webhook) arrived() int { return w.done }

func (w *webhook) nextAttempt() time.Time { return w.pace.next }

// advance sends a prefix of rest in one request. It returns nil if the request was delivered, or if the
// caller should continue with a smaller one.
func (w *webhook) advance(ctx context.Context, rest []api.Change) (err error) {
	if w.next.changes == 0 {
		limit := w.batchBytes
		if time.Now().Before(w.smallerUntil) {
			limit = w.smaller
		}
		w.next, err = pack(w.feed, rest[:w.search.limit(min(len(rest), w.batchSize))], limit)
		if err != nil {
			return err
		}
	}
	m := w.next
	err = w.post(ctx, m)

	// After an overrun, the forwarder shrinks the batch, unless only one change is left.
	_, overran := errors.AsType[*overrunError](err)
	leftToForwarder := overran && m.changes > 1
	hungUp := errors.Is(err, errHungUp) && !leftToForwarder
	again := w.hangsUp
	w.hangsUp = hungUp
	switch {
	case err == nil:
		w.done, w.next = w.done+m.changes, message{}
		w.search.accepted(m.changes)
		return nil
	case isRefusal(err) && m.changes == 1:
		return fmt.Errorf("%w; the feed is blocked at %s, which is sent on its own", err, describe(rest[0]))
	case isRefusal(err) && w.search.refused(m.changes):
		w.next = message{}
		return nil
	case !hungUp && !errors.Is(err, errTooLarge):
		return err
	case m.changes == 1:
		w.tooLargeHangsUp, w.smallerUntil = false, time.Time{} // splitting did not help
		return fmt.Errorf("%w; the feed is blocked at %s, which is sent on its own and is %d bytes long", err, describe(rest[0]), len(m.body))
	case hungUp && !again && !w.tooLargeHangsUp:
		return err // a restarting receiver also hangs up, possibly after storing the request, so retry once with the same id
	}
	// Many servers close the connection on a body that is too large, and the reset overtakes their 413.
	w.tooLargeHangsUp = hungUp
	w.smaller, w.smallerUntil, w.next = len(m.body)/2, time.Now().Add(smallerFor), message{}
	return nil
}

// request builds the HTTP request for m, signed with the current time.
func (w *webhook) request(ctx context.Context, m message) (*http.Request, error) {
	if err := w.loadURL(); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url.String(), bytes.NewReader(m.body))
	if err != nil {
		return nil, errors.New("the webhook URL is invalid") // err would leak the URL
	}
	id, timestamp := m.id(), strconv.FormatInt(time.Now().Unix(), 10)
	signature, err := sign(w.secretFiles, id, timestamp, m.body)
	if err != nil {
		return nil, err
	}
	req.Header, err = w.header()
	if err != nil {
		return nil, err
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	if user := w.url.User; user != nil && req.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		req.SetBasicAuth(user.Username(), password)
	}
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", timestamp)
	req.Header.Set("Webhook-Signature", signature)
	return req, nil
}

// post makes one attempt to deliver m. Its errors include only the host, because many webhooks keep a secret
// in the path or query, and the response body may echo it.
func (w *webhook) post(ctx context.Context, m message) error {
	if err := w.pace.wait(ctx); err != nil {
		return err
	}
	attempt, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	var connected atomic.Bool
	req, err := w.request(httptrace.WithClientTrace(attempt, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), m)
	if err != nil {
		return err
	}
	host := w.name()
	began := time.Now()
	resp, err := w.transport.RoundTrip(req)
	took := time.Since(began)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case attempt.Err() != nil:
		err = fmt.Errorf("%s did not respond within %s (--request-timeout)", host, w.timeout)
		return &overrunError{error: err, changes: m.changes, timedOut: true}
	case connected.Load():
		err = fmt.Errorf("%s %w (%v)", host, errHungUp, w.withoutHost(rootCause(err)))
		if took >= slowHangUp {
			return &overrunError{error: err, changes: m.changes}
		}
		return err
	default:
		return fmt.Errorf("%s: %w", host, w.withoutHost(err))
	}
	defer func() { _ = resp.Body.Close() }()
	asked := w.pace.answered(time.Now(), resp.StatusCode, resp.Header)
	// Draining the body allows the connection to be reused, but that is not worth a long wait.
	defer time.AfterFunc(time.Second, cancel).Stop()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10))

	err = verdict(host, resp.StatusCode, asked)
	timedOut := isTimeout(resp.StatusCode)
	if timedOut || mayBeTimeout(resp.StatusCode, took) {
		return &overrunError{error: err, changes: m.changes, timedOut: timedOut}
	}
	return err
}

// rootCause returns the innermost error. The outer ones include the local port, which would make each failure
// look like a new one.
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// verdict returns nil if status means that the request was delivered, and otherwise an error for the
// operator. asked is the response's Retry-After delay.
func verdict(host string, status int, asked time.Duration) error {
	what := fmt.Sprintf("%s responded with HTTP %d", host, status)
	if text := http.StatusText(status); text != "" {
		what += " " + text
	}
	switch {
	case status/100 == 2:
		return nil
	case status == http.StatusGone:
		return fmt.Errorf("%s: %w", what, ErrGone)
	case status == http.StatusRequestEntityTooLarge:
		return fmt.Errorf("%s %w", host, errTooLarge)
	case status/100 == 3:
		return fmt.Errorf("%s; redirects are not followed, so forward to the final URL", what)
	case asked > 0:
		return fmt.Errorf("%s and asks to wait %s", what, asked.Round(time.Second))
	case mayConcernAChange(status):
		return refusal(what)
	}
	return errors.New(what)
}
