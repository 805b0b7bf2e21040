package httpd

import (
	"net/http"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/daemon/server/openapi"
)

// openAPI makes the document of the routes that clients use.
func openAPI(routes []route) ([]byte, error) {
	var public []openapi.Route
	for _, rt := range routes {
		if !rt.forMembers() {
			public = append(public, openapi.Route{
				Method: rt.method, Path: rt.path, Like: strings.TrimPrefix(rt.path, pathSharded),
				Params: rt.params, Role: rt.role, NarrowRole: rt.narrowRole(), Stream: rt.maxBody == aStream || rt.path == "/sources/{name}",
				MaxBody: rt.maxBody,
			})
		}
	}
	return openapi.Document(public, maxGiven)
}

// document is the OpenAPI document, made when it is first asked for.
type document struct {
	once  sync.Once
	bytes []byte
	err   error
}

func (s *Server) getOpenAPI(w http.ResponseWriter, _ *request) error {
	d := &s.document
	d.once.Do(func() { d.bytes, d.err = openAPI(s.routes()) })
	if d.err != nil {
		return d.err
	}
	writeBody(w, http.StatusOK, "application/json", d.bytes)
	return nil
}
