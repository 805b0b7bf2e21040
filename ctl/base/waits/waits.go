// Package waits reports what a command is waiting for once it has been silent for a few seconds.
//
// Code that can block declares a wait with Begin, and Transport does so for every HTTP request. Neither
// prints anything. The command's Reporter decides whether a wait is worth reporting, so that it does not
// duplicate the command's own progress output. The Reporter is carried in the context; without one, this
// package's functions are no-ops.
package waits

import (
	"context"
	"io"
	"time"
)

// wait is something that a command is blocked on. It never changes.
type wait struct {
	what   string // completes "waiting for"
	since  time.Time
	normal time.Duration // expected duration, which does not count as a delay
	remark func(context.Context) string
}

// delay returns by how much the wait has exceeded its normal duration.
func (w *wait) delay(now time.Time) time.Duration { return now.Sub(w.since) - w.normal }

type (
	reporterKey struct{}
	remarkKey   struct{}
)

// reporterOf returns the reporter that ctx carries, or nil.
func reporterOf(ctx context.Context) *Reporter {
	r, _ := ctx.Value(reporterKey{}).(*Reporter)
	return r
}

// newWait returns a wait that begins now, with the remark of ctx.
func newWait(ctx context.Context, what string) *wait {
	remark, _ := ctx.Value(remarkKey{}).(func(context.Context) string)
	return &wait{what: what, since: time.Now(), remark: remark}
}

// Begin declares a wait until end is called. what completes "waiting for", as in "the members to start". Waits may nest and overlap:
// the latest one that has lasted long enough is reported, because it is the most specific.
func Begin(ctx context.Context, what string) (end func()) {
	r := reporterOf(ctx)
	if r == nil {
		return func() {}
	}
	return r.begin(newWait(ctx, what))
}

// WithRemark returns a context whose waits are reported together with the result of remark. remark is called
// on the reporter's goroutine, and only when a line is due. It may send requests, and must return when its
// context is done.
func WithRemark(ctx context.Context, remark func(context.Context) string) context.Context {
	return context.WithValue(ctx, remarkKey{}, remark)
}

// Mute suppresses all lines until resume is called, for a command that draws on the terminal or asks a question.
func Mute(ctx context.Context) (resume func()) {
	r := reporterOf(ctx)
	if r == nil {
		return func() {}
	}
	r.addMutes(1)
	return func() { r.addMutes(-1) }
}

// Reader wraps from so that each read is tracked as a wait, described by what.
func Reader(ctx context.Context, from io.Reader, what string) io.Reader {
	return reader{ctx: ctx, from: from, what: what}
}

type reader struct {
	ctx    context.Context
	from   io.Reader
	what   string
	normal time.Duration // expected duration of each read
}

func (r reader) Read(p []byte) (int, error) {
	if reporter := reporterOf(r.ctx); reporter != nil {
		w := newWait(r.ctx, r.what)
		w.normal = r.normal
		end := reporter.begin(w)
		defer end()
	}
	return r.from.Read(p)
}
