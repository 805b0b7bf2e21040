package waits_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/daemon/api"
)

// pass lets fake time pass.
func pass(d time.Duration) { <-time.After(d) }

// member is a transport that serves every request with the function.
type member func(*http.Request) (*http.Response, error)

func (m member) RoundTrip(req *http.Request) (*http.Response, error) { return m(req) }

func response(status int, contentType string, body io.Reader) *http.Response {
	return &http.Response{
		StatusCode: status,
		Status:     fmt.Sprint(status, " ", http.StatusText(status)),
		Header:     http.Header{"Content-Type": {contentType}},
		Body:       io.NopCloser(body),
	}
}

// slow returns a member that responds after a delay.
func slow(delay time.Duration) member {
	return func(*http.Request) (*http.Response, error) {
		pass(delay)
		return response(http.StatusOK, "application/json", strings.NewReader("{}")), nil
	}
}

// refusing returns a member that responds with a problem in JSON.
func refusing(problem string) member {
	return func(*http.Request) (*http.Response, error) {
		return response(http.StatusServiceUnavailable, api.ProblemType, strings.NewReader(problem)), nil
	}
}

func down(*http.Request) (*http.Response, error) { return nil, errors.New("connection refused") }

// stalling returns a member that responds at once, and ends the body after a delay.
func stalling(contentType string, delay time.Duration) member {
	return func(*http.Request) (*http.Response, error) {
		return response(http.StatusOK, contentType, lateEnd(delay)), nil
	}
}

type lateEnd time.Duration

func (d lateEnd) Read([]byte) (int, error) {
	pass(time.Duration(d))
	return 0, io.EOF
}

// get sends a request to a member, and returns the body of the response; empty: the request has failed.
func get(ctx context.Context, to member, path string) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://db1:9501"+path, nil)
	if err != nil {
		panic(err)
	}
	resp, err := waits.Transport(to).RoundTrip(req)
	if err != nil {
		return ""
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(resp.Body) // The bodies of these tests do not fail.
	return string(body)
}

func TestReporter(t *testing.T) {
	t.Parallel()
	const noLeader = `{"code":"no_leader","detail":"there is no leader"}`
	for _, tc := range []struct {
		name    string
		command func(ctx context.Context, notes io.Writer)
		want    string
	}{
		{
			name: "many short requests",
			command: func(ctx context.Context, _ io.Writer) {
				for range 100 {
					get(ctx, slow(900*time.Millisecond), "/items")
				}
			},
		},
		{
			name:    "a snapshot that takes minutes",
			command: func(ctx context.Context, _ io.Writer) { get(ctx, slow(150*time.Second), "/cluster/snapshot?of=state") },
			want: "waiting for db1:9501 to take a snapshot (5s)\n" +
				"waiting for db1:9501 to take a snapshot (1m5s)\n" +
				"waiting for db1:9501 to take a snapshot (2m5s)\n",
		},
		{
			name: "a series of slow requests",
			command: func(ctx context.Context, _ io.Writer) {
				for range 8 {
					get(ctx, slow(7*time.Second), "/items?user=ann")
				}
			},
			want: "waiting for db1:9501 to serve GET /items (5s)\n",
		},
		{
			name: "a series of requests that are slow only together",
			command: func(ctx context.Context, _ io.Writer) {
				get(ctx, slow(2*time.Second), "/cluster/status")
				get(ctx, slow(0), "/healthz")
				get(ctx, slow(2*time.Second), "/cluster/status")
				for i := range 10 {
					get(ctx, slow(2*time.Second), fmt.Sprint("/items/", i))
				}
			},
			want: "waiting for db1:9501 to serve GET /items/0 (5s)\n",
		},
		{
			name: "the search for a route to a member",
			command: func(ctx context.Context, _ io.Writer) {
				get(ctx, slow(7*time.Second), "/healthz")
				pass(2 * time.Second)
				get(ctx, slow(7*time.Second), "/relay/db2/healthz")
			},
			want: "waiting for db1:9501 to respond (5s)\nwaiting for db1:9501 to reach db2 (5s)\n",
		},
		{
			name: "slow requests with pauses between them",
			command: func(ctx context.Context, _ io.Writer) {
				for range 10 {
					get(ctx, slow(2*time.Second), "/cluster/status")
					pass(2 * time.Second)
				}
			},
		},
		{
			name: "a series of slow requests with notes between them",
			command: func(ctx context.Context, notes io.Writer) {
				for range 3 {
					get(ctx, slow(4*time.Second), "/cluster/status")
					_, _ = fmt.Fprintln(notes, "joining")
				}
			},
			want: "joining\njoining\njoining\n",
		},
		{
			name: "a file that stalls within a longer wait",
			command: func(ctx context.Context, _ io.Writer) {
				end := waits.Begin(ctx, "the backup store")
				defer end()
				pass(100 * time.Millisecond)
				get(ctx, stalling("application/octet-stream", 20*time.Second), "/cluster/snapshot/1f/000007.sst")
			},
			want: "waiting for db1:9501 to send a snapshot file (5s)\n",
		},
		{
			name: "a request that begins shortly after a longer wait",
			command: func(ctx context.Context, _ io.Writer) {
				end := waits.Begin(ctx, "the backup store")
				defer end()
				pass(time.Second)
				get(ctx, slow(20*time.Second), "/cluster/snapshot")
				pass(20 * time.Second)
			},
			want: "waiting for db1:9501 to take a snapshot (5s)\n",
		},
		{
			name: "a request that begins just before a longer wait is reported",
			command: func(ctx context.Context, _ io.Writer) {
				end := waits.Begin(ctx, "the backup store")
				defer end()
				pass(5 * time.Second)
				get(ctx, slow(20*time.Second), "/cluster/snapshot")
			},
			want: "waiting for the backup store (5s)\nwaiting for db1:9501 to take a snapshot (5s)\n",
		},
		{
			name: "a stream between two heartbeats",
			command: func(ctx context.Context, _ io.Writer) {
				get(ctx, stalling(api.NDJSONType, 7*time.Second), "/cluster/events")
			},
		},
		{
			name: "retries without a leader",
			command: func(ctx context.Context, notes io.Writer) {
				for range 30 {
					if body := get(ctx, refusing(noLeader), "/items"); body != noLeader {
						_, _ = fmt.Fprintln(notes, "the command has read", body)
					}
					get(ctx, slow(0), "/healthz")
					pass(time.Second)
				}
			},
			want: "waiting for db1:9501 to serve GET /items: there is no leader (5s)\n",
		},
		{
			name: "a long pause that a member asks for",
			command: func(ctx context.Context, _ io.Writer) {
				get(ctx, refusing(`{"code":"overloaded","detail":"too\u001b[2J many","retry_after_ms":20000}`), "/items")
				pass(20 * time.Second)
			},
			want: `waiting for db1:9501 to serve GET /items: too\x1b[2J many (5s)` + "\n",
		},
		{
			name: "a failure that is not retried",
			command: func(ctx context.Context, _ io.Writer) {
				get(ctx, down, "/items")
				pass(time.Hour)
			},
		},
		{
			name: "polls that another member serves",
			command: func(ctx context.Context, _ io.Writer) {
				for range 30 {
					get(ctx, slow(0), "/cluster/status")
					get(ctx, down, "/cluster/status")
					pass(time.Second)
				}
			},
		},
		{
			name: "a command that shows its own progress",
			command: func(ctx context.Context, notes io.Writer) {
				end := waits.Begin(ctx, "the step")
				defer end()
				for range 3 {
					pass(time.Second)
					_, _ = fmt.Fprintln(notes, "joining")
					pass(30 * time.Second)
				}
			},
			want: "joining\njoining\njoining\n",
		},
		{
			name: "a redrawn line that has stopped",
			command: func(ctx context.Context, notes io.Writer) {
				_, _ = fmt.Fprint(notes, "\r\x1b[K12 %")
				get(ctx, slow(10*time.Second), "/items")
			},
			want: "\r\x1b[K12 %\nwaiting for db1:9501 to serve GET /items (5s)\n",
		},
		{
			name: "a full screen",
			command: func(ctx context.Context, _ io.Writer) {
				resume := waits.Mute(ctx)
				get(ctx, slow(time.Hour), "/cluster/status")
				resume()
				get(ctx, slow(10*time.Second), "/items")
			},
			want: "waiting for db1:9501 to serve GET /items (5s)\n",
		},
		{
			name: "a remark",
			command: func(ctx context.Context, _ io.Writer) {
				ctx = waits.WithRemark(ctx, func(context.Context) string { return "operation 7" })
				get(ctx, slow(10*time.Second), "/items")
			},
			want: "waiting for db1:9501 to serve GET /items (5s); operation 7\n",
		},
		{
			name: "a remark that outlasts its wait",
			command: func(ctx context.Context, _ io.Writer) {
				ctx = waits.WithRemark(ctx, func(ctx context.Context) string {
					<-ctx.Done()
					return "too late"
				})
				get(ctx, slow(10*time.Second), "/items")
			},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var notes strings.Builder
				reporter, ctx, stop := waits.Start(t.Context(), &notes)
				pass(500 * time.Millisecond) // so that no wait begins or ends at the moment of a check
				tc.command(ctx, reporter)
				stop()

				if got := notes.String(); got != tc.want {
					t.Errorf("the notes are\n%q, want\n%q", got, tc.want)
				}
			})
		})
	}
}
