package opstest

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Statuses responds for other members with their local status, by address. A member whose address is missing never
// responds. It implements ops.Remote.
type Statuses map[string]func() (api.LocalStatus, error)

// Do implements ops.Remote.
func (s Statuses) Do(ctx context.Context, addr string, r *proxy.Request) (*proxy.Response, error) {
	if r.URI != "/cluster/status/local" {
		return nil, errors.New("this test answers only for the status")
	}
	if f, ok := s[addr]; ok {
		local, err := f()
		if local.Capabilities == nil {
			local.Capabilities = ident.Supported.Names()
		}
		return Respond(local, err)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

// Open implements ops.Remote.
func (Statuses) Open(context.Context, string, *proxy.Request) (*proxy.Stream, error) {
	return nil, errors.New("this test has no streams")
}

// Respond returns v as the response of a member.
func Respond[T any](v T, err error) (*proxy.Response, error) {
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(v)
	return &proxy.Response{Status: http.StatusOK, Body: body}, err
}
