package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func unknownAuthority(*http.Request) (*http.Response, error) {
	return nil, &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}
}

// refusesClientCertificate fails as crypto/tls does after an alert from the server.
func refusesClientCertificate(*http.Request) (*http.Response, error) {
	return nil, &net.OpError{Op: "remote error", Err: errors.New("tls: expired certificate")}
}

// Reads, writes and jobs agree on what they retry.
func TestRetryable(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		a, b reply // the two endpoints; b is like a if it is nil
		want bool
	}{
		"400":                               {a: failing(api.CodeBadRequest, "")},
		"401":                               {a: failing(api.CodeUnauthorized, "")},
		"409":                               {a: failing(api.CodeSchemaInUse, "")},
		"421":                               {a: failing(api.CodeNotLeader, ""), want: true},
		"429":                               {a: failing(api.CodeOverloaded, ""), want: true},
		"500":                               {a: failing(api.CodeInternal, ""), want: true},
		"503":                               {a: failing(api.CodeNoLeader, ""), want: true},
		"504":                               {a: failing(api.CodeOutcomeUnknown, ""), want: true},
		"507":                               {a: failing(api.CodeDiskFull, ""), want: true},
		"no connection":                     {a: refused, want: true},
		"a busy proxy":                      {a: fromProxy(502), want: true},
		"a proxy that has timed out":        {a: fromProxy(408), want: true},
		"another program":                   {a: fromProxy(404)},
		"an unknown authority":              {a: unknownAuthority},
		"a refused client certificate":      {a: refusesClientCertificate},
		"a bad certificate, and one down":   {a: unknownAuthority, b: refused, want: true},
		"a bad certificate, and one busy":   {a: unknownAuthority, b: fromProxy(503), want: true},
		"a bad certificate, and a stranger": {a: unknownAuthority, b: fromProxy(404)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := network{"a": tc.a, "b": tc.b}
				if tc.b == nil {
					n["b"] = tc.a
				}
				c := newClient(t, n, "a", "b")
				films := client.NewCollection[film](c, "films")
				status := func(ctx context.Context) error { _, _, err := c.Status(ctx); return err }
				if err := status(t.Context()); client.Retryable(err) != tc.want {
					t.Errorf("Retryable(%v) = %t, want %t", err, !tc.want, tc.want)
				}
				for what, call := range map[string]func(context.Context) error{
					"read":  func(ctx context.Context) error { _, err := films.Item(ctx, "alien"); return err },
					"write": func(ctx context.Context) error { _, err := view(ctx, films); return err },
					"job":   func(ctx context.Context) error { return new(client.Retrier).Do(ctx, status) },
				} {
					ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
					err := call(ctx)
					if retried := ctx.Err() != nil; err == nil || retried != tc.want {
						t.Errorf("%s: %v; retried until the deadline: %t, want %t", what, err, retried, tc.want)
					}
					cancel()
				}
			})
		})
	}
}

func TestRetrier(t *testing.T) {
	t.Parallel()
	askingFor := func(wait time.Duration) error {
		p := api.NewProblem(api.CodeDiskFull, "")
		p.RetryAfterMS = wait.Milliseconds()
		return p
	}
	var (
		badCertificate = &client.UnreachableError{Tried: []client.Attempt{{Code: "tls"}}}
		noLeader       = api.NewProblem(api.CodeNoLeader, "")
		behind         = errors.New("behind")
	)
	const patience = time.Minute
	for name, tc := range map[string]struct {
		failure     error
		succeeded   bool // an earlier request has
		least, most time.Duration
	}{
		"until the patience ends":           {failure: noLeader, least: patience, most: patience + time.Second},
		"a 409 that is retryable":           {failure: api.NewProblem(api.CodeChangeInProgress, ""), least: patience, most: patience + time.Second},
		"a lost response":                   {failure: &client.LostError{Err: context.DeadlineExceeded}, least: patience, most: patience + time.Second},
		"an error that Also selects":        {failure: behind, least: patience, most: patience + time.Second},
		"any other error":                   {failure: errors.New("other")},
		"a permanent error":                 {failure: client.Permanent(noLeader)},
		"Retry-After":                       {failure: askingFor(40 * time.Second), least: 80 * time.Second, most: 81 * time.Second},
		"Retry-After beyond the patience":   {failure: askingFor(time.Hour)},
		"a bad certificate at first":        {failure: badCertificate},
		"a bad certificate after a success": {failure: badCertificate, succeeded: true, least: patience, most: patience + time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := client.Retrier{Patience: patience, Also: func(err error) bool { return errors.Is(err, behind) }}
				if tc.succeeded {
					r.Progressed()
				}
				start := time.Now()
				err := r.Do(t.Context(), func(context.Context) error { return tc.failure })
				if took := time.Since(start); err == nil || took < tc.least || took > tc.most {
					t.Errorf("%v after %s, want an error after %s to %s", err, took, tc.least, tc.most)
				}
			})
		})
	}
}
