package httpd

import (
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// forSearches reports whether the search role also grants access to rt.
func (rt route) forSearches() bool {
	path := strings.TrimPrefix(rt.path, pathSharded)
	return path == "/search" || path == "/feed" || path == pathMulti
}

// checkSearchScope limits the search role, whose keys may be public. It denies access to the system collections,
// which describe change feeds and the fleet. It also denies naming a user without a token, because any result for
// a user reveals their history, if only by the items that it omits.
//
// It runs before forwarding, because the receiving member does not check the key again.
func checkSearchScope(r *request) error {
	body := &api.SearchRequest{}
	if r.Method == http.MethodPost {
		var err error
		body, err = r.searchBody()
		if err != nil {
			return err
		}
	}

	for _, name := range []string{r.params["collection"], body.Collection} {
		if strings.HasPrefix(name, api.ReservedPrefix) {
			return notAllowed("the collection %s belongs to the cluster; reading it needs a key with the role read", quoted(name))
		}
	}

	// A preview can boost by attributes that a token hides, and shows campaigns that have not begun.
	if body.Preview != nil {
		return notAllowed("previewing rules needs a key with the role read")
	}

	namesUser := r.params["user"] != "" || body.User != ""
	if namesUser && r.scope == nil { // confine compares the user with the token's.
		return notAllowed("naming a user needs a key with the role read, or a scoped token for that user")
	}
	return nil
}

// withTokenUser returns the parameters p of a search or feed, with the user of r's token if they name no user.
func (r *request) withTokenUser(p params) params {
	_, namesUser := p["user"]
	if namesUser || r.scope == nil || r.scope.User == "" {
		return p
	}
	return p.with("user", r.scope.User)
}
