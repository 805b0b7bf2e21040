package httpd

import (
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// forSearches reports whether the search role also grants access to rt.
func (rt route) forSearches() bool {
	path := strings.TrimPrefix(rt.path, pathSharded)
	return path == "/search" || path == "/feed"
}

// checkSearchScope denies the search role access to the system collections, which describe change feeds and
// the fleet. It runs before forwarding, because the receiving member does not check the key again.
func checkSearchScope(r *request) error {
	inBody := ""
	if r.Method == http.MethodPost {
		body, err := r.searchBody()
		if err != nil {
			return err
		}
		inBody = body.Collection
	}
	for _, name := range []string{r.params["collection"], inBody} {
		if strings.HasPrefix(name, api.ReservedPrefix) {
			return notAllowed("the collection %s belongs to the cluster; reading it needs a key with the role read", quoted(name))
		}
	}
	return nil
}
