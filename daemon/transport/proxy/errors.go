package proxy

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// UnreachedError: the member at Addr was not reached, or refused the request before it ran. Nothing happened.
type UnreachedError struct {
	Addr string
	Err  error
}

func (e *UnreachedError) Error() string {
	return fmt.Sprintf("%s was not reached: %s", e.Addr, e.Reason())
}

// Unwrap returns the cause.
func (e *UnreachedError) Unwrap() error { return e.Err }

// Reason is the cause in an operator's words.
func (e *UnreachedError) Reason() string { return reason(e.Err) }

// Problem implements api.ClientError.
func (e *UnreachedError) Problem() *api.Problem {
	return api.NewProblem(api.CodeMemberUnreached, e.Error())
}

// LostError: the request, or a part of it, was sent to Addr, and no complete response came.
type LostError struct {
	Addr string
	Err  error
}

func (e *LostError) Error() string {
	return fmt.Sprintf("no complete response from %s: %s", e.Addr, e.Reason())
}

// Unwrap returns the cause.
func (e *LostError) Unwrap() error { return e.Err }

// Reason is the cause in an operator's words.
func (e *LostError) Reason() string { return reason(e.Err) }

// Problem implements api.ClientError.
func (e *LostError) Problem() *api.Problem {
	return api.NewProblem(api.CodeOutcomeUnknown, e.Error()+"; the request may have been carried out")
}

func reason(err error) string {
	_, words := reach.Why(err)
	return words
}
