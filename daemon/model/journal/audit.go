package journal

import (
	"fmt"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Event kinds recorded by Audit.
const (
	KindRequestRefused Kind = "request_refused"
	KindDataDownloaded Kind = "data_downloaded"
)

// RequestRefused records that this member rejected requests because of their API key or origin. It contains
// no client-supplied text, which could include a secret.
type RequestRefused struct {
	Code     api.Code `json:"code"`
	Key      string   `json:"key"`      // the API key's name; empty if it was missing or unknown
	Route    string   `json:"route"`    // the last request's method and path pattern
	Client   string   `json:"client"`   // the last request's IP address; empty if it was forwarded
	Requests int      `json:"requests"` // count since the previous event with this key and code
}

// Kind implements Fact.
func (RequestRefused) Kind() Kind { return KindRequestRefused }

// Text implements Fact.
func (f RequestRefused) Text() string {
	return fmt.Sprintf("refused %s with %s: %s", f.Route, f.Code, requestsText(f.Requests, f.Key, f.Client))
}

// The values of DataDownloaded.What.
const (
	DownloadBackup = "backup"
	DownloadFeed   = "feed"
)

// DataDownloaded records that a client is reading all data, as a backup snapshot or as a change feed's
// initial snapshot.
type DataDownloaded struct {
	What     string `json:"what"`
	Name     string `json:"name"`     // snapshot id or feed name
	Key      string `json:"key"`      // the API key's name; empty if there are no API keys
	Client   string `json:"client"`   // the last request's IP address; empty if it was forwarded
	Requests int    `json:"requests"` // count since the previous event for this download
}

// Kind implements Fact.
func (DataDownloaded) Kind() Kind { return KindDataDownloaded }

// Text implements Fact.
func (f DataDownloaded) Text() string {
	return fmt.Sprintf("is serving data for the %s %q: %s", f.What, f.Name, requestsText(f.Requests, f.Key, f.Client))
}

func requestsText(n int, key, client string) string {
	text := "1 request"
	if n != 1 {
		text = fmt.Sprintf("%d requests", n)
	}
	if key != "" {
		text += fmt.Sprintf(" with the key %q", key)
	}
	if client != "" {
		text += " from " + client
	}
	return text
}

const (
	// After an event, further requests with the same subject are counted for firstWindow and then recorded as
	// a single event. The window doubles, up to lastWindow, while they continue, so that a client that
	// retries for days cannot flood the journal.
	firstWindow = time.Minute
	lastWindow  = time.Hour
	// maxSubjects limits the subjects that are counted separately. Further requests are grouped only by code
	// or kind of download.
	maxSubjects = 128
)

// Audit records rate-limited audit events about client requests. It is safe for concurrent use, and must be
// closed.
type Audit struct {
	journal *Journal

	mu struct {
		sync.Mutex
		open   map[subject]*window
		closed bool
	}
}

// subject is the key by which requests are aggregated.
type subject struct{ class, key, name string }

// window counts a subject's requests since its last event.
type window struct {
	length   time.Duration
	timer    *time.Timer
	requests int
	record   func(requests int) // records an event with the latest request's details
}

// NewAudit returns an Audit that adds its events to j.
func NewAudit(j *Journal) *Audit {
	a := &Audit{journal: j}
	a.mu.open = map[subject]*window{}
	return a
}

// Refused records a rejected request made with the API key keyName. It fills in f.Key and f.Requests.
func (a *Audit) Refused(keyName string, f RequestRefused) {
	a.note(subject{class: string(f.Code), key: keyName}, func(requests int) {
		f.Key, f.Requests = keyName, requests
		a.journal.AddFor(keyName, f)
	})
}

// Downloaded records a download request made with the API key keyName. It fills in f.Key and f.Requests.
func (a *Audit) Downloaded(keyName string, f DataDownloaded) {
	a.note(subject{class: f.What, key: keyName, name: f.Name}, func(requests int) {
		f.Key, f.Requests = keyName, requests
		a.journal.AddFor(keyName, f)
	})
}

// note records the first request for s immediately, and counts later ones until the window ends.
func (a *Audit) note(s subject, record func(requests int)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mu.closed {
		return
	}
	if a.mu.open[s] == nil && len(a.mu.open) >= maxSubjects {
		s = subject{class: s.class}
	}
	if w := a.mu.open[s]; w != nil {
		w.requests, w.record = w.requests+1, record
		return
	}
	record(1)
	a.mu.open[s] = &window{length: firstWindow, timer: time.AfterFunc(firstWindow, func() { a.endWindow(s) })}
}

// endWindow records the requests that were counted for a subject, or drops the subject if there were none.
func (a *Audit) endWindow(s subject) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w := a.mu.open[s]
	if w == nil || w.requests == 0 {
		delete(a.mu.open, s)
		return
	}
	w.record(w.requests)
	w.requests, w.length = 0, min(2*w.length, lastWindow)
	w.timer.Reset(w.length)
}

// Close flushes the pending counts to the journal. Later requests are ignored. It is idempotent.
func (a *Audit) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.closed = true
	for _, w := range a.mu.open {
		if w.timer.Stop(); w.requests > 0 {
			w.record(w.requests)
		}
	}
	clear(a.mu.open)
}
