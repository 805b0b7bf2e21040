package httpd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// notAllowed returns the error for an action that an API key or token does not permit.
func notAllowed(format string, args ...any) error {
	return api.NewProblem(api.CodeNotAllowed, fmt.Sprintf(format, args...))
}

// acceptToken validates a scoped token, sets r.scope, and returns the API key that signed it.
func (a Access) acceptToken(r *request, token string) (auth.Principal, error) {
	key, claims, err := a.Token(token)
	r.scope = &data.Scope{Scope: claims}
	if err == nil {
		r.scope.Items, err = filter.Parse(claims.Filter)
	}
	if err != nil {
		return auth.Principal{}, api.NewProblem(api.CodeUnauthorized, "the token is not valid: "+err.Error())
	}
	// A member does not authorize forwarded requests, and may run a version that does not support scopes.
	if targetOf(r.Request) != "" || r.URL.Query().Has("region") {
		return key, notAllowed("a token cannot choose which member handles its request; leave out region and %sNAME", api.PathRelay)
	}
	return key, nil
}

// checkNamed returns an error if r's token does not allow the given collection or user.
func (r *request) checkNamed(collection, user string) error {
	switch {
	case r.scope == nil:
	case !slices.Contains(r.scope.Collections, collection):
		return notAllowed("the token may not use the collection %s, only %s", quoted(collection), strings.Join(r.scope.Collections, ", "))
	case user != "" && user != r.scope.User:
		return notAllowed("the token may not act for the user %s, only for the user in its sub claim", quoted(user))
	}
	return nil
}

// confine restricts the search or feed request asked to the scope of r's token, if there is one. Referring to
// an attribute that the token may not see is an error, whether or not any item has it.
func (r *request) confine(asked *query.SearchRequest, read *data.Read, page *data.Page) error {
	if err := r.checkNamed(asked.Collection, asked.User); err != nil || r.scope == nil {
		return err
	}
	paths := slices.Concat(asked.Facets, asked.Bounds, page.Fields)
	for _, path := range asked.Highlight {
		if path != api.AllAttributes { // A token can only search for words if it may see all searched attributes.
			paths = append(paths, path)
		}
	}
	if d := asked.Diversity; d.Most > 0 {
		paths = append(paths, d.Attribute)
	}
	if asked.Distinct != "" {
		paths = append(paths, string(asked.Distinct))
	}
	for _, snippet := range asked.Snippets {
		paths = append(paths, snippet.Attribute)
	}
	conditions := asked.Filter.Simple()
	for _, boost := range asked.Boosts {
		conditions = append(conditions, boost.Filter.Simple()...)
	}
	for _, c := range conditions {
		if c.Attribute != filter.ID {
			paths = append(paths, c.Attribute)
		}
	}
	for _, key := range asked.Sort {
		if key.IsAttribute() {
			paths = append(paths, key.Attribute)
		}
	}
	for _, path := range paths {
		if !r.scope.Shows(path) {
			return notAllowed("the token may not see the attribute %s", quoted(path))
		}
	}
	if page.Fields == nil {
		page.Fields = r.scope.Attributes
	}
	read.Scope = r.scope
	return nil
}

// limitWrites configures d to accept only the records that r may write. With the signal role, a browser
// cannot set a signal's weight or timestamp, and a token's signal counts only once for as long as its receipt
// is kept.
func limitWrites(r *request, d *record.Decoder) {
	d.CheckSignal, d.CheckHardNeg = nil, nil
	d.Sender = nil
	if r.narrowRole != auth.Signal {
		return
	}

	page := pageWrite{request: r, signals: map[command.Signal]bool{}}
	d.CheckSignal, d.CheckHardNeg = page.checkSignal, page.checkHardNeg

	if r.scope != nil {
		d.Sender = new(page.sender())
	}
}

// pageWrite validates the records in a request made with the signal role, typically by a browser.
type pageWrite struct {
	*request
	records int
	signals map[command.Signal]bool
}

// checkRecord runs the checks common to all record kinds, and sets *user to the token's user.
func (w *pageWrite) checkRecord(what string, collection, user *string, key string) error {
	*collection = cmp.Or(*collection, api.DefaultCollection)
	if err := w.checkNamed(*collection, *user); err != nil {
		return err
	}
	if w.scope != nil {
		*user = w.scope.User
	}

	w.records++
	switch {
	case key != "" || w.Header.Get("Idempotency-Key") != "":
		return notAllowed("a %s with an idempotency key needs a key with the role write", what)
	case w.records > api.MaxPageSignals:
		return notAllowed("more than %d %ss in a request need a key with the role write", api.MaxPageSignals, what)
	}
	return nil
}

func (w *pageWrite) checkSignal(s *command.Signal, key string) error {
	switch err := w.checkRecord("signal", &s.Collection, &s.User, key); {
	case err != nil:
		return err
	case s.Milli != entity.MilliPerWeight || s.At != 0:
		return notAllowed("a signal with weight or ts needs a key with the role write")
	case w.scope != nil && w.scope.Signals != nil && !slices.Contains(w.scope.Signals, s.Type):
		return notAllowed("the token may not send the signal %s, only those in its signals claim", quoted(s.Type))
	case w.signals[*s]:
		return notAllowed("the signal %s for the item %s appears twice in the request, which needs a key with the role write", quoted(s.Type), quoted(s.Item))
	}
	w.signals[*s] = true
	return nil
}

func (w *pageWrite) checkHardNeg(h *command.HardNeg, key string) error {
	if w.scope == nil || w.scope.User == "" {
		return notAllowed("hiding an item needs a token with a sub claim, or a key with the role write")
	}
	return w.checkRecord("hard negative", &h.Collection, &h.User, key)
}

// sender returns the prefix under which signals are deduplicated. All of a user's tokens share one, and a
// token without a user has its own.
func (w *pageWrite) sender() command.SenderPrefix {
	if w.scope.User == "" {
		return command.TokenPrefix(w.unsignedToken())
	}
	return command.UserPrefix(w.scope.User)
}

// unsignedToken returns the token without its signature, which has several valid encodings.
func (w *pageWrite) unsignedToken() string {
	_, token, _ := strings.Cut(w.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token[:strings.LastIndexByte(token, '.')])
}
