package api

import (
	"errors"
	"slices"
	"strings"
)

// Limits of scoped tokens.
const (
	// MinSigningKeyBytes is the shortest key that signs tokens. Whoever has a token can try keys against it without a request.
	MinSigningKeyBytes = 32
	// MaxTokenBytes is the size of the longest token. Common proxies pass on a header of that size.
	MaxTokenBytes = 7 << 10
	// MaxPageSignals is the number of signals in a request with the role signal.
	MaxPageSignals = 100
)

// Scope is what a scoped token limits its key to. The token is a JWT with HS256, HS384 or HS512, whose header has the name of the key
// as kid, and whose claims are these fields and exp.
type Scope struct {
	// Collections are those that the token may use, at least one.
	Collections []string `json:"collections"`
	// User is the claim sub: the one user whom the token may name. Empty: it may name none.
	User string `json:"-"`
	// Filter selects the items that exist for the token, in the syntax of the parameter filter. Empty: all do.
	Filter string `json:"filter,omitempty"`
	// Attributes are the attributes or paths that the token may see, at most MaxFields. nil: it sees all; empty: none.
	Attributes []string `json:"attributes,omitzero"`
	// Signals are the signal types that the token may send. nil: all; empty: none.
	Signals []string `json:"signals,omitzero"`
}

// Check returns an error that names the claim if s lacks collections or has a name that is no id. It does not parse the filter.
func (s Scope) Check() error {
	if len(s.Collections) == 0 {
		return BadField("collections", "is missing; list the collections that the token may use")
	}
	if n := len(s.Attributes); n > MaxFields {
		return BadField("attributes", "has %d names, limit %d", n, MaxFields)
	}
	var err error
	if s.User != "" {
		err = CheckID("sub", s.User)
	}
	for _, name := range s.Collections {
		err = errors.Join(err, CheckID("collections", name))
	}
	for _, name := range s.Signals {
		err = errors.Join(err, CheckID("signals", name))
	}
	for _, name := range s.Attributes {
		err = errors.Join(err, CheckID("attributes", name))
	}
	return err
}

// Shows reports whether a token with these Attributes sees all that a path stands for.
func (s Scope) Shows(path string) bool {
	return s.Attributes == nil || slices.ContainsFunc(s.Attributes, func(a string) bool { return strings.HasPrefix(path+".", a+".") })
}
