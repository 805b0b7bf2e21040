package httpd

import (
	"context"
	"net/http"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// errCertificate is no api.CodeUnauthorized: a client whose certificate was renewed tries again on a new connection.
var errCertificate = api.NewError(api.CodeNotReady, "this connection's client certificate has expired, or its CA is no longer trusted: connect again")

// watch ends the context of a stream when its client may no longer use the route, because its key was removed or narrowed, or its
// certificate is no longer valid: a stream may last for months. Members check their own clients. Dismiss also ends it.
func (s *Server) watch(w http.ResponseWriter, r *request, rt route) (stop func(), err error) {
	if r.marked {
		return func() {}, nil
	}
	asked := *r // what the handler changes is its own
	// The certificate of a relayed request is that of the member that relays it, which checks the client's.
	caller, _ := proxy.CallerOf(r.Context())
	relayed := caller.Client != "" && s.opts.isMember(r.TLS)
	key := &streamKey{last: r.key, authorize: func() (auth.Principal, error) {
		_, err := s.opts.authorize(&asked, rt)
		return asked.key, err
	}}
	r.streamKey = key
	allowed := func() error {
		if !relayed && s.opts.ClientCert != nil && !s.opts.ClientCert(asked.TLS) {
			return errCertificate
		}
		_, err := key.current()
		return err
	}
	if err := allowed(); err != nil {
		w.Header().Set("Connection", "close") // a certificate is only checked when a connection is made
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	r.Request = r.WithContext(ctx)
	forget := context.AfterFunc(s.removed, func() { cancel(context.Cause(s.removed)) })
	var checks sync.WaitGroup
	checks.Go(func() {
		for range beat.New().Ticks(ctx, s.opts.Recheck) {
			if err := allowed(); err != nil {
				cancel(err)
				return
			}
		}
	})
	return func() {
		forget()
		cancel(nil)
		checks.Wait()
	}, nil
}
