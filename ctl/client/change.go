package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// UnknownOutcomeError is LostError under the name that the Python and TypeScript clients document.
type UnknownOutcomeError = LostError

// LostError: a request that changes something was sent, and no whole answer came. It may have been
// carried out.
type LostError struct {
	Endpoint  string
	Operation string // ask for it by this id
	Err       error
	// Key is the idempotency key of a write to a Collection. The same write, repeated with WithKey, is applied at most once.
	Key string
}

func (e *LostError) Error() string {
	_, why := reach.Why(e.Err)
	return fmt.Sprintf("%s: the response was lost: %s", e.Endpoint, why)
}

// Unwrap returns the cause.
func (e *LostError) Unwrap() error { return e.Err }

// NewOperationID makes the id under which a change can be asked for when its answer is lost.
func NewOperationID() string {
	var b [12]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// change sends body with POST until a member takes it or refuses it, or its fate is not known.
func change[T any](ctx context.Context, c *Client, path string, body any, operation string) (T, Source, error) {
	return changeBy[T](ctx, c, http.MethodPost, path, body, operation)
}

// changeBy is change with another method.
func changeBy[T any](ctx context.Context, c *Client, method, path string, body any, operation string) (T, Source, error) {
	return changeUntil[T](ctx, c, method, path, body, nil, operation, (*ProblemError).isFinal)
}

// isFinal reports whether a change that was refused with e must not be sent to another member.
func (e *ProblemError) isFinal() bool {
	return !e.otherMayAnswer() || e.Problem.Effect != api.EffectNone
}

// changeUntil is changeBy with additional headers, and tries no further endpoint after a refusal for which final reports true.
func changeUntil[T any](ctx context.Context, c *Client, method, path string, body any, header http.Header, operation string, final func(*ProblemError) bool) (T, Source, error) {
	var none T
	raw, err := json.Marshal(body)
	if err != nil {
		return none, Source{}, fmt.Errorf("encode the request: %w", err)
	}
	if err := c.preferAwake(ctx); err != nil {
		return none, Source{}, err
	}
	var tried []failure
	var refused *ProblemError
	for n, i := range c.order() {
		endpoint := c.endpoints[i]
		start := time.Now()
		if n > 0 { // preferAwake has checked the first one
			if err := c.awake(ctx, endpoint); err != nil {
				tried = append(tried, failure{addressOf(endpoint), err, time.Since(start)})
				continue
			}
		}
		r, err := c.roundTrip(ctx, method, endpoint.JoinPath(path), raw, header)
		p, isProblem := errors.AsType[*ProblemError](err)
		switch {
		case err == nil:
			var value T
			if err := json.Unmarshal(r.body, &value); err != nil {
				return none, Source{}, &LostError{Endpoint: addressOf(endpoint), Operation: operation, Err: err}
			}
			c.prefer(i)
			return value, sourceOf(endpoint, r.header), nil
		case isProblem && refused != nil && p.Problem.Code == api.CodeBadRequest:
			// The member before this one took the request, so it is well formed: it does not suit this member, which may be
			// the one that it is about.
		case isProblem && final(p):
			return none, Source{}, p
		case isProblem:
			refused = p
		case r.sent:
			return none, Source{}, &LostError{Endpoint: addressOf(endpoint), Operation: operation, Err: cause(ctx, err)}
		case ctx.Err() != nil:
			return none, Source{}, context.Cause(ctx)
		default:
			tried = append(tried, failure{addressOf(endpoint), err, time.Since(start)})
		}
	}
	if refused != nil {
		return none, Source{}, refused
	}
	return none, Source{}, unreachable("", tried...)
}

// preferAwake puts the member that responds first at the front. A change is sent only once, so it must not go to a
// member that accepts connections but does not respond: the outcome would stay unknown. If no member responds, the
// error is an *UnreachableError, or the cause of ctx, and nothing was sent. Refusals, and responses of other
// programs, are left to the change itself.
func (c *Client) preferAwake(ctx context.Context) error {
	_, _, err := race(ctx, c, func(ctx context.Context, endpoint *url.URL) (struct{}, Source, error) {
		return struct{}{}, Source{}, c.ping(ctx, "", endpoint)
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	silent, ok := errors.AsType[*UnreachableError](err)
	if ok && !slices.ContainsFunc(silent.Tried, func(a Attempt) bool { return a.Code == "foreign" }) {
		return silent
	}
	return nil
}

// awake returns why nothing answers at an endpoint. Whatever answers, and be it a refusal, is awake.
func (c *Client) awake(ctx context.Context, endpoint *url.URL) error {
	ctx, cancel := forMember(ctx, hedgeAfter)
	defer cancel()
	err := c.ping(ctx, "", endpoint)
	_, refuses := errors.AsType[*ProblemError](err)
	_, foreign := errors.AsType[*foreignError](err)
	if refuses || foreign {
		return nil
	}
	return err
}

// cause is why a request ended that ctx ended, or its error.
func cause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// response is the result of one request. It has as much as is known, also if the request failed.
type response struct {
	status int // 0: there was no response
	header http.Header
	body   []byte
	sent   bool // the request may have arrived
	resent bool // net/http has repeated the request on another connection
}

// index returns the log index of an acknowledged write; 0: the response has none.
func (r response) index() uint64 {
	n, _ := strconv.ParseUint(r.header.Get(api.HeaderIndex), 10, 64)
	return n
}

// roundTrip sends one request, once. Its body is JSON unless header, which may be nil, says otherwise.
func (c *Client) roundTrip(ctx context.Context, method string, target *url.URL, body []byte, header http.Header) (response, error) {
	var connections atomic.Int32
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connections.Add(1) }})
	req, err := http.NewRequestWithContext(ctx, method, target.String(), bytes.NewReader(body))
	if err != nil {
		return response{}, err
	}
	c.dress(ctx, req.Header, "application/json")
	req.Header.Set("Content-Type", "application/json")
	maps.Copy(req.Header, header)
	resp, err := c.patient.Do(req)
	if err != nil {
		return response{sent: connections.Load() > 0 && !misrouted(err)}, err
	}
	defer resp.Body.Close()
	r := response{status: resp.StatusCode, header: resp.Header, sent: true, resent: connections.Load() > 1}
	if err := checkAnswer(resp, target); err != nil {
		// What is no member and refuses has done nothing; a proxy that failed may have passed it on.
		r.sent = resp.StatusCode < http.StatusMultipleChoices || resp.StatusCode >= http.StatusInternalServerError
		return r, err
	}
	r.body, err = readAnswer(resp)
	return r, err
}

// Operation returns the outcome of an operation: it asks every member that can be found, and returns the response of
// the one that ran it. If no member knows it, the error is a *ProblemError, which names the members that did not respond, or an
// *UnreachableError if the responses do not say that.
func (c *Client) Operation(ctx context.Context, id string) (api.Operation, Source, error) {
	var unknown, partly *ProblemError
	var silent []failure
	for _, a := range getAll[api.Operation](ctx, c, "/cluster/ops/"+segment(id)) {
		p, isProblem := errors.AsType[*ProblemError](a.err)
		switch {
		case a.err == nil:
			return a.value, a.source, nil
		case isProblem && p.Problem.Code == api.CodeNotFound:
			unknown = p
		case isProblem && p.Problem.Code == api.CodeMemberUnreached: // it has asked the others, too
			partly = p
		case isProblem && !p.otherMayAnswer():
			return api.Operation{}, Source{}, p
		default:
			silent = append(silent, a.failure)
		}
	}
	switch {
	case partly != nil:
		return api.Operation{}, Source{}, partly
	case len(silent) > 0:
		return api.Operation{}, Source{}, unreachable("", silent...)
	}
	return api.Operation{}, Source{}, unknown
}

// Operations asks every member that can be found for the operations that it began, and returns them newest
// first, with why each of the others did not answer. The error is an *UnreachableError when none did, or the
// *ProblemError of a request that no member takes.
func (c *Client) Operations(ctx context.Context) ([]api.Operation, []Attempt, error) {
	answers := getAll[api.Operations](ctx, c, "/cluster/ops")
	failed := failuresOf(answers)
	if len(failed) == len(answers) {
		return nil, nil, verdict(failed)
	}
	all := []api.Operation{}
	for _, a := range answers {
		if a.err == nil {
			all = append(all, a.value.Operations...)
		}
	}
	slices.SortStableFunc(all, func(a, b api.Operation) int {
		return cmp.Or(b.StartedAt.Compare(a.StartedAt), cmp.Compare(a.Op, b.Op))
	})
	return all, unreachable("", failed...).Tried, nil
}
