package httpd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

const (
	// maxGiven is the longest time that a caller's header may name; the routes have their own bounds.
	maxGiven = 24 * time.Hour
	// defaultRead is the time of a read of data whose caller names none. It can name up to writeTimeout.
	defaultRead = 30 * time.Second
)

// overdueError ends a request that takes longer than its caller waits.
type overdueError struct {
	given time.Duration
	reads bool // the request changes nothing
}

func (e *overdueError) Error() string {
	return fmt.Sprintf("the request exceeded the caller's timeout of %s", e.given.Round(time.Millisecond))
}

// Timeout reports true, as of any error of its kind.
func (*overdueError) Timeout() bool { return true }

// Problem implements api.ClientError.
func (e *overdueError) Problem() *api.Problem {
	if e.reads {
		return api.NewProblem(api.CodeReadTimeout, e.Error())
	}
	return api.NewProblem(api.CodeOutcomeUnknown, e.Error()+"; it may still happen")
}

// open gives a read of data its budget, with a deadline that also holds if the caller names none or a longer one.
func (s *Server) open(w *recorder, r *request) (stop func()) {
	most := writeTimeout
	if r.until.IsZero() {
		most = defaultRead
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), most, &overdueError{given: most, reads: true})
	w.ctx, w.budget = s.opts.Data.Open(ctx)
	r.Request = r.WithContext(w.ctx)
	return func() {
		w.budget.Close()
		w.budget = nil
		cancel()
	}
}

// hold charges a response of n bytes to the budget of its request, if it has one. Errors: those of budget.Budget.Hold.
func hold(w http.ResponseWriter, n int) error {
	if r, ok := w.(*recorder); ok {
		return r.budget.Hold(r.ctx, n)
	}
	return nil
}

// send writes a piece of the response, within the budget of the request if it has one.
func (r *recorder) send(piece []byte) (int, error) {
	if r.budget == nil {
		return r.ResponseWriter.Write(piece)
	}
	return r.budget.Send(r.ctx, r.ResponseWriter, piece, func() {
		_ = http.NewResponseController(r.ResponseWriter).SetWriteDeadline(time.Unix(1, 0)) // an error means that the connection is gone
	})
}

// bound ends the request's context when the time is over that the caller gave, if it gave one.
func (r *request) bound() (stop func(), err error) {
	text := r.Header.Get(api.HeaderTimeout)
	if text == "" {
		return func() {}, nil
	}
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || ms < 1 || ms > maxGiven.Milliseconds() {
		return nil, api.BadField(api.HeaderTimeout, "is %s; expected 1 to %d, in milliseconds", quoted(text), maxGiven.Milliseconds())
	}
	given := time.Duration(ms) * time.Millisecond
	r.caller, r.until = r.Context(), time.Now().Add(given)
	reads := r.reads() || r.URL.Path == "/search" || r.URL.Path == pathSharded+"/search" || r.URL.Path == pathMulti
	ctx, cancel := context.WithTimeoutCause(r.caller, given, &overdueError{given: given, reads: reads})
	r.Request = r.WithContext(ctx)
	return cancel, nil
}

// forwarding is the context of the request that r is forwarded with, without the caller's own time.
func (r *request) forwarding() context.Context {
	if r.caller != nil {
		return r.caller
	}
	return r.Context()
}

// patience is how long r may take where it is forwarded to.
func (r *request) patience() proxy.Patience {
	p := proxy.Patience{Most: r.within}
	if !r.until.IsZero() {
		p.Left = cmp.Or(time.Until(r.until), -1)
	}
	return p
}
