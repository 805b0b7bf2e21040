package httpd

import (
	"context"
	"net/http"
)

// HandlerWith returns s's routes, whose handlers get the context that wrap returns. wrap gets the context with the request's
// deadline and budget.
func (s *Server) HandlerWith(wrap func(context.Context) context.Context) http.Handler {
	routes := s.routes()
	for i, rt := range routes {
		routes[i].handle = func(w http.ResponseWriter, r *request) error {
			r.Request = r.WithContext(wrap(r.Context()))
			return rt.handle(w, r)
		}
	}
	return s.newMux(routes)
}
