package ctl

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// trace writes a line for each request, for -v. It is safe for concurrent use.
type trace struct {
	terminal bool // A line of progress may have to be erased first.

	mu sync.Mutex
	to io.Writer // nil after the end of the command
}

// Traced wraps next to log its requests on Err if -v is given. Otherwise it returns next.
func (f *Factory) Traced(next http.RoundTripper) http.RoundTripper {
	if f.trace == nil {
		return next
	}
	return tracedTransport{next, f.trace}
}

// end stops logging, so that requests still in flight, such as losing hedged requests, print nothing.
func (t *trace) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.to = nil
}

func (t *trace) write(line string) {
	line = words.Clean(line, true)
	if t.terminal {
		line = "\r\x1b[K" + line
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.to != nil {
		_, _ = fmt.Fprintln(t.to, line) // There is no other place to report a failure.
	}
}

type tracedTransport struct {
	next  http.RoundTripper
	trace *trace
}

// RoundTrip implements http.RoundTripper. Headers and bodies can contain keys, so only the request id is
// logged from them. The logged duration is the time until the response headers arrived.
func (t tracedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	start := time.Now()
	resp, err := t.next.RoundTrip(req)
	took := time.Since(start).Round(100 * time.Microsecond)
	target := *req.URL
	target.User = nil
	if err != nil {
		t.trace.write(fmt.Sprintf("%s %s  failed  %.1fms  %v", req.Method, &target, took.Seconds()*1000, err))
		return nil, err
	}
	line := fmt.Sprintf("%s %s  %d  %.1fms", req.Method, &target, resp.StatusCode, took.Seconds()*1000)
	if id := resp.Header.Get("X-Request-Id"); id != "" {
		line += "  request " + id
	}
	t.trace.write(line)
	return resp, nil
}
