// Package reach describes why a process could not be reached, or did not respond, in words for an operator.
//
// The errors of the standard library contain system calls and addresses that the message already has: "dial tcp
// 10.0.0.2:9501: connect: no process is listening there". Everything that tidald and tidalctl show of such an error,
// in a response, a table or a log, goes through here, so each reason has the same name and text everywhere.
//
// Race connects to a name with several addresses, and WithLimit bounds a request by a limit that grows with the distance.
//
// Listen covers the other side: its error says which setting has the address, and which process uses the port.
//
// IsLoopback and LoopbackWarnings detect advertised addresses that members on other machines cannot reach.
package reach

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
)

// Code is the stable name of a reason. Status rows and the JSON of tidalctl have it.
type Code string

// The codes.
const (
	Refused    Code = "refused"    // the machine answers, and no process listens at the port
	Timeout    Code = "timeout"    // nothing came in time
	Unresolved Code = "unresolved" // the name has no address
	TLS        Code = "tls"        // no secure connection came about
	Lost       Code = "lost"       // the connection broke
	Other      Code = "error"

	Unauthenticated Code = "unauthenticated" // another member refuses the peer key, or the certificate
)

// NotHTTP is how Why describes a response in another protocol.
const NotHTTP = "the response is not HTTP/1.1: this may be the peer address rather than the client address"

// Why returns the reason of an error that came of dialling, of asking or of reading the answer. err is not nil.
func Why(err error) (Code, string) {
	if e, ok := errors.AsType[*wordedError](err); ok {
		return e.code, e.words
	}
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		if e.IsTimeout {
			return Timeout, fmt.Sprintf("the name service did not respond in time for %s", e.Name)
		}
		return Unresolved, fmt.Sprintf("no address for %s: %s", e.Name, e.Err)
	}
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return TLS, e.Err.Error()
	}
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return TLS, "this port does not use TLS: " + e.Msg
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return TLS, "this port does not use TLS: use http://"
	}
	if strings.Contains(err.Error(), "malformed HTTP response") { // This error has no type, and quotes the raw bytes.
		return Other, NotHTTP
	}
	switch timeout, isNet := errors.AsType[net.Error](err); {
	case errors.Is(err, errRefused):
		return Refused, "no process is listening there"
	case errors.Is(err, errNoHost), errors.Is(err, errNoNetwork):
		return Other, "no route to the host"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, errTimedOut):
		return Timeout, "no response in time"
	case isNet && timeout.Timeout():
		if text := plain(err); !strings.HasPrefix(text, "net/http: ") {
			return Timeout, text // of ours, which says how long
		}
		return Timeout, "no response in time"
	case Broke(err):
		return Lost, "the connection was lost"
	}
	return Other, plain(err)
}

// Broke reports whether a connection broke under a request or its answer.
func Broke(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errReset) || errors.Is(err, errAborted)
}

// plain is the text of err without what its wrappers of the standard library say of the call.
func plain(err error) string {
	for {
		switch e := err.(type) { //nolint:errorlint // one layer at a time
		case *url.Error:
			err = e.Err
		case *net.OpError:
			err = e.Err
		case *os.SyscallError:
			err = e.Err
		default:
			return strings.TrimPrefix(err.Error(), "http: ")
		}
	}
}

// Worded returns err with the words of Why in the place of its own; the chain below it stays. nil stays nil.
func Worded(err error) error {
	if err == nil {
		return nil
	}
	code, words := Why(err)
	return &wordedError{code, words, err}
}

// As returns err under a code and words that a caller knows better, for a chain whose errors do not say it.
func As(code Code, words string, err error) error { return &wordedError{code, words, err} }

type wordedError struct {
	code  Code
	words string
	err   error
}

func (e *wordedError) Error() string { return e.words }
func (e *wordedError) Unwrap() error { return e.err }
