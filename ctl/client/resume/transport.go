// Package resume detects stalled HTTP transfers and resumes interrupted downloads.
//
// It applies an idle timeout rather than limiting a transfer's total time, so slow links still work.
// [Transport] detects stalls, [Call] aborts an operation whose requests keep stalling, and [Download] resumes
// a file where it left off.
package resume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// silences lists the idle timeouts, indexed by the number of consecutive stalls so far. The last attempt
// waits longer, in case the server is slow rather than dead.
var silences = [maxStalls]time.Duration{10 * time.Second, 10 * time.Second, time.Minute}

const (
	// maxStalls is how many stalls in a row end an operation.
	maxStalls = 3
	// An upload's progress is invisible while its data sits in network buffers, so the idle timeout is
	// multiplied by uploadFactor for bodies larger than smallBodyBytes.
	smallBodyBytes = 64 << 10
	uploadFactor   = 3
	// maxDocumentBytes limits the size of responses other than files. A listing page is under 2 MiB.
	maxDocumentBytes = 64 << 20
)

// ErrStalled reports that a transfer was aborted because it made no progress.
var ErrStalled = errors.New("the transfer stalled")

// operation counts stalls across the sequential requests of one Call or Download.
type operation struct {
	stalls atomic.Int32 // since the last progress
	end    context.CancelCauseFunc
}

type operationKey struct{}

func begin(ctx context.Context) (context.Context, *operation) {
	ctx, end := context.WithCancelCause(ctx)
	op := &operation{end: end}
	return context.WithValue(ctx, operationKey{}, op), op
}

// Call runs do, which should send its requests through a Transport and retry any that fail. After three
// consecutive stalls, Call cancels do's context and returns ErrStalled.
func Call(ctx context.Context, do func(context.Context) error) error {
	ctx, op := begin(ctx)
	defer op.end(nil)
	return explain(ctx, do(ctx))
}

// explain returns the stall error if a stall cancelled ctx, and err otherwise.
func explain(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, ErrStalled) {
		return cause
	}
	return err
}

// Transport fails a request with ErrStalled if no data is sent or received for 10 seconds, or for a minute
// after two consecutive stalls in the same Call or Download. Large uploads get three times as long.
//
// Only files, meaning successful responses to a GET with no query string, are streamed. Other responses are
// buffered before RoundTrip returns, so that the caller's retry logic also covers truncated responses.
type Transport struct{ Next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := newWatchdog(r)
	r = r.WithContext(w.ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body, r.GetBody = requestBody{r.Body, w}, nil
	}
	resp, err := t.Next.RoundTrip(r)
	w.timer.Stop()
	if err != nil {
		return nil, w.fail(err)
	}
	body := responseBody{resp.Body, w}
	if r.Method == http.MethodGet && r.URL.RawQuery == "" && resp.StatusCode < http.StatusMultipleChoices {
		resp.Body = body
		return resp, nil
	}
	defer func() { _ = body.Close() }() // It was read to its end, or has failed.
	document, err := io.ReadAll(io.LimitReader(body, maxDocumentBytes+1))
	if err != nil {
		return nil, err
	}
	if len(document) > maxDocumentBytes {
		return nil, fmt.Errorf("the response is larger than %d bytes", maxDocumentBytes)
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		w.op.stalls.Store(0)
	}
	resp.Body = io.NopCloser(bytes.NewReader(document))
	return resp, nil
}

// watchdog cancels one request when its timer expires.
type watchdog struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	op      *operation
	silence time.Duration
	timer   *time.Timer
}

func newWatchdog(r *http.Request) *watchdog {
	op, ok := r.Context().Value(operationKey{}).(*operation)
	if !ok {
		op = &operation{end: func(error) {}}
	}
	w := &watchdog{op: op, silence: silences[min(op.stalls.Load(), maxStalls-1)]}
	if r.ContentLength > smallBodyBytes {
		w.silence *= uploadFactor
	}
	w.ctx, w.cancel = context.WithCancelCause(r.Context())
	w.timer = time.AfterFunc(w.silence, func() { w.cancel(fmt.Errorf("%w: no progress for %s", ErrStalled, w.silence)) })
	return w
}

// fail ends the request after err, counts a stall, and returns the error to report.
func (w *watchdog) fail(err error) error {
	err = explain(w.ctx, err)
	w.cancel(nil)
	if errors.Is(err, ErrStalled) && w.op.stalls.Add(1) >= maxStalls {
		w.op.end(fmt.Errorf("%w, giving up after %d attempts", err, maxStalls))
	}
	return err
}

// requestBody counts each read as progress, because the connection has then accepted the bytes of the read before it.
type requestBody struct {
	io.ReadCloser
	w *watchdog
}

func (b requestBody) Read(p []byte) (int, error) {
	b.w.timer.Reset(b.w.silence)
	return b.ReadCloser.Read(p)
}

// responseBody runs the timer only during a read, so that a slow consumer is not taken for a stall.
type responseBody struct {
	io.ReadCloser
	w *watchdog
}

func (b responseBody) Read(p []byte) (int, error) {
	b.w.timer.Reset(b.w.silence)
	n, err := b.ReadCloser.Read(p)
	b.w.timer.Stop()
	if err != nil && !errors.Is(err, io.EOF) {
		err = b.w.fail(err)
	}
	return n, err
}

func (b responseBody) Close() error {
	defer b.w.cancel(nil)
	return b.ReadCloser.Close()
}
