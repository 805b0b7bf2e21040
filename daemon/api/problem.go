package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// ProblemType is the media type of every error body (RFC 9457).
const ProblemType = "application/problem+json"

// Effect says what is known of a request that was refused or lost.
type Effect string

// The effects. None: nothing changed, a retry is safe. Applied: something changed, and not what was asked
// for. Unknown: it may still happen; only a retry with an idempotency key or an operation id is safe.
const (
	EffectNone    Effect = "none"
	EffectApplied Effect = "applied"
	EffectUnknown Effect = "unknown"
)

// Problem is the body of every error answer. As a Go error it travels from the engine's edge to the
// handler, and on the other side from the HTTP client to the exit code.
type Problem struct {
	Code      Code   `json:"code"`
	Title     string `json:"title"`
	Detail    string `json:"detail"`
	Status    int    `json:"status"`
	Retryable bool   `json:"retryable"`
	Effect    Effect `json:"effect"`
	// Field names the input that was refused, as the caller wrote it: "weight", "limit".
	Field string `json:"field,omitempty"`
	// Measured and Threshold are both set if a rule with a limit refused the request.
	Measured  *float64 `json:"measured,omitempty"`
	Threshold *float64 `json:"threshold,omitempty"`
	Unit      string   `json:"unit,omitempty"`
	// Floor of a compacted problem: after it, everything that there is can be read.
	Floor string `json:"floor,omitempty"`
	// Epoch and Snapshot, of restart, are the present ones of the event hub.
	Epoch    string `json:"epoch,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	// Checks are those of a verb that was refused, all of them.
	Checks []Check `json:"checks,omitempty"`
	// Leader is the member that would have taken the request, where one is known.
	Leader string `json:"leader,omitempty"`
	// Try is a tidalctl command that leads on.
	Try          string `json:"try,omitempty"`
	RetryAfterMS int64  `json:"retry_after_ms,omitempty"`
	// RequestID is the header HeaderRequestID of the response.
	RequestID string `json:"request_id,omitempty"`
}

func (p *Problem) Error() string { return fmt.Sprintf("%s: %s", p.Code, p.Detail) }

// NewProblem returns a problem with the defaults of its code. detail is one sentence for people, with numbers.
func NewProblem(code Code, detail string) *Problem {
	c := code.spec()
	return &Problem{Code: c.Code, Title: c.Title, Detail: detail, Status: c.Status, Retryable: c.Retryable, Effect: c.Effect}
}

// BadField refuses a request because of one field, which field names as the caller wrote it. An empty
// field means the request as a whole.
func BadField(field, format string, args ...any) *Problem {
	p := NewProblem(CodeBadRequest, fmt.Sprintf(format, args...))
	if p.Field = field; field != "" {
		p.Detail = field + ": " + p.Detail
	}
	return p
}

// At returns a copy of p, a result of BadField, that names field instead.
func (p *Problem) At(field string) *Problem {
	moved := *p
	moved.Field = field
	moved.Detail = field + ": " + strings.TrimPrefix(p.Detail, p.Field+": ")
	return &moved
}

// TooLarge refuses something that has more than limit bytes.
func TooLarge(what string, limit int64) *Problem {
	p := NewProblem(CodeTooLarge, fmt.Sprintf("the %s is larger than %d bytes", what, limit))
	p.Threshold, p.Unit = new(float64(limit)), "bytes"
	return p
}

// Exceeds adds the measured value and the limit that it exceeds, and returns p.
func (p *Problem) Exceeds(measured, threshold float64, unit string) *Problem {
	p.Measured, p.Threshold, p.Unit = &measured, &threshold, unit
	return p
}

// CheckID refuses a value that cannot name an item, a user, a signal or a collection.
func CheckID[S ~string | ~[]byte](field string, v S) error {
	switch {
	case len(v) == 0:
		return BadField(field, "is empty; an id has 1 to %d bytes", MaxIDBytes)
	case len(v) > MaxIDBytes:
		return BadField(field, "%q has %d bytes, limit %d", Shortened(v), len(v), MaxIDBytes).Exceeds(float64(len(v)), MaxIDBytes, "bytes")
	case !utf8.ValidString(string(v)):
		return BadField(field, "%q is not valid UTF-8", Shortened(v))
	}
	return nil
}

// CheckWritable refuses the name of a collection that belongs to the cluster itself.
func CheckWritable(field, collection string) error {
	if strings.HasPrefix(collection, ReservedPrefix) && !strings.HasPrefix(collection, DrillPrefix) {
		return BadField(field, "%q begins with %s: such collections belong to the cluster, and clients cannot write to them", Shortened(collection), ReservedPrefix)
	}
	return nil
}

// maxQuoted is how much of a caller's input an error repeats, in bytes.
const maxQuoted = 64

// Shortened returns the beginning of what a caller sent, for an error text.
func Shortened[S ~string | ~[]byte](v S) string {
	if len(v) <= maxQuoted {
		return string(v)
	}
	return strings.ToValidUTF8(string(v[:maxQuoted]), "") + "…"
}

// A ClientError is an error that says how it appears to clients. Every package gives one to each of its errors that can
// reach them.
type ClientError interface {
	error
	Problem() *Problem
}

// Problem makes a Problem a ClientError.
func (p *Problem) Problem() *Problem { return p }

// ProblemOf returns what a client gets for an error. An error that does not say it is internal: the client gets no
// details, and the log has all of them.
func ProblemOf(err error) *Problem {
	if e, ok := errors.AsType[ClientError](err); ok {
		return e.Problem()
	}
	if errors.Is(err, context.Canceled) {
		return NewProblem(CodeReadTimeout, "the client has disconnected")
	}
	return NewProblem(CodeInternal, "the member could not complete the request; see its log for details")
}

// NotFoundError names something that does not exist.
type NotFoundError struct{ What, Name string }

func (e *NotFoundError) Error() string { return fmt.Sprintf("there is no %s %q", e.What, e.Name) }

// FieldMember is the Field of a not_found problem about a member's name.
const FieldMember = "member"

// Problem implements ClientError.
func (e *NotFoundError) Problem() *Problem {
	p := NewProblem(CodeNotFound, e.Error())
	switch e.What { // the kinds that a command lists
	case "member":
		p.Field = FieldMember
		p.Try = "tidalctl members list"
	case "operation":
		p.Try = "tidalctl ops list"
	}
	return p
}

// CeilMS returns d in whole milliseconds, rounded up: what took time is never reported as 0.
func CeilMS(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }

// sentinel is an error without details.
type sentinel struct {
	code Code
	text string
}

// NewError returns an error with a constant text, to be compared with errors.Is.
func NewError(code Code, text string) error { return &sentinel{code, text} }

func (e *sentinel) Error() string     { return e.text }
func (e *sentinel) Problem() *Problem { return NewProblem(e.code, e.text) }
