package forward

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

// refusalsBeforeSearch is how often a receiver gets the very same request before the request is divided. A receiver that fails
// for a moment may have stored the changes, and recognizes them by the id of the request.
const refusalsBeforeSearch = 3

// refusal is a response that a single change of the request may have caused.
type refusal string

func (r refusal) Error() string { return string(r) }

func isRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// mayConcernAChange reports whether receivers respond with a status to content that they cannot take. Firewalls respond with 403,
// and frameworks with 500 if a handler throws.
func mayConcernAChange(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusConflict, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		return true
	}
	return false
}

// refusalSearch finds the first change that a receiver refuses, by bisection. The changes before that one arrive meanwhile.
type refusalSearch struct {
	refusals int // of the present request
	// suspects is the number of next changes among which one is refused; 0: there is no search.
	suspects int
}

// limit returns how many of the next n changes a request may have.
func (s *refusalSearch) limit(n int) int {
	if s.suspects == 0 {
		return n
	}
	return min(n, (s.suspects+1)/2)
}

// accepted notes that a request with n changes has arrived.
func (s *refusalSearch) accepted(n int) {
	s.refusals = 0
	s.suspects = max(s.suspects-n, 0)
}

// refused notes that a request with n changes was refused, and reports whether a smaller one is to follow.
func (s *refusalSearch) refused(n int) bool {
	s.refusals++
	if s.suspects == 0 && s.refusals < refusalsBeforeSearch {
		return false
	}
	s.suspects = n
	return true
}

// describe names a change for an error. The cluster stores that error, so it has neither a user nor data.
func describe(c api.Change) string {
	what := c.Kind
	if c.Item != "" {
		what += fmt.Sprintf(" %q", api.Shortened(c.Item))
	}
	if c.Collection != "" {
		what += fmt.Sprintf(" in %q", api.Shortened(c.Collection))
	}
	return fmt.Sprintf("the change %s (%s)", cmp.Or(c.ID, "from a snapshot"), what)
}
