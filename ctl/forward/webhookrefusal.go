package forward

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

// refusalsBeforeSearch is how many times a request is sent unchanged before it is split. After a transient
// failure, the receiver may already have stored the changes, and needs the same request id to deduplicate
// them.
const refusalsBeforeSearch = 3

// refusal is an error response that may have been caused by a single change in the request.
type refusal string

func (r refusal) Error() string { return string(r) }

func isRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// mayConcernAChange reports whether receivers commonly use status to reject a request's content. That
// includes 403, from firewalls, and 500, from frameworks whose handler throws.
func mayConcernAChange(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusConflict, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		return true
	}
	return false
}

// refusalSearch bisects a batch to find the first change that the receiver refuses (a poison message). The
// changes before it are delivered along the way.
type refusalSearch struct {
	refusals int // refusals since the last accepted request
	// suspects is the length of the prefix of undelivered changes that contains the refused one. It is 0 if
	// no search is in progress.
	suspects int
}

// limit returns how many of the next n changes a request may contain.
func (s *refusalSearch) limit(n int) int {
	if s.suspects == 0 {
		return n
	}
	return min(n, (s.suspects+1)/2)
}

// accepted records that a request with n changes was delivered.
func (s *refusalSearch) accepted(n int) {
	s.refusals = 0
	s.suspects = max(s.suspects-n, 0)
}

// refused records that a request with n changes was refused, and reports whether to try a smaller one.
func (s *refusalSearch) refused(n int) bool {
	s.refusals++
	if s.suspects == 0 && s.refusals < refusalsBeforeSearch {
		return false
	}
	s.suspects = n
	return true
}

// describe identifies c in an error message. The cluster stores that message, so it omits the user and the
// change's data.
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
