package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

// Doer runs requests on other members. *Client implements it.
type Doer interface {
	Do(ctx context.Context, addr string, r *Request) (*Response, error)
}

// Ask sends a question to the member at addr and reads the JSON of its response. Errors: those of Do, and the
// *api.Problem of the response.
func Ask[T any](ctx context.Context, to Doer, addr string, r *Request) (out T, err error) {
	a, err := to.Do(ctx, addr, r)
	if err != nil {
		return out, err
	}
	return out, a.read(addr, &out)
}

// Get is the question for what path describes.
func Get(path string) *Request { return &Request{Method: http.MethodGet, URI: path} }

// Post is a request with in as its JSON body, for a member of cluster.
func Post(cluster, path string, in any) *Request {
	body, err := json.Marshal(in)
	if err != nil {
		panic(err) // a type of our own
	}
	h := http.Header{"Content-Type": {"application/json"}}
	if cluster != "" {
		h[api.HeaderCluster] = []string{cluster}
	}
	return &Request{Method: http.MethodPost, URI: path, Header: h, Body: body}
}

// read decodes the response of the member at addr into out.
func (r *Response) read(addr string, out any) error {
	if r.Status != http.StatusOK {
		if p, ok := r.Problem(); ok {
			return p
		}
		return &LostError{Addr: addr, Err: fmt.Errorf("HTTP %d", r.Status)}
	}
	if err := json.Unmarshal(r.Body, out); err != nil {
		return &LostError{Addr: addr, Err: errors.New("invalid response: " + err.Error())}
	}
	return nil
}
