package httpd

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// withSlashID serves requests whose last path segment is an escaped slash, such as a request for the item
// "/", and passes all others to next. The mux would treat that segment as a trailing slash, which matches no
// wildcard.
func withSlashID(mux *http.ServeMux, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if dir, last := path.Split(r.URL.EscapedPath()); strings.EqualFold(last, "%2F") {
			handler, pattern := mux.Handler(&http.Request{Method: r.Method, URL: &url.URL{Path: dir + "id"}})
			if name, ok := strings.CutPrefix(path.Base(pattern), "{"); ok && strings.Count(pattern, "{") == 1 {
				r.SetPathValue(strings.TrimSuffix(name, "}"), "/")
				handler.ServeHTTP(w, r)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
