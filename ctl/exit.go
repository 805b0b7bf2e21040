package ctl

import (
	"net/http"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// exitOf returns the exit code of a problem: that of its code, or, when a newer member sent a code
// that this tidalctl does not know, that of its HTTP status.
func exitOf(p *api.Problem) int {
	if spec, ok := api.Lookup(p.Code); ok {
		return spec.Exit
	}
	switch p.Status {
	case http.StatusBadRequest:
		return exitcode.Usage
	case http.StatusUnauthorized, http.StatusForbidden:
		return exitcode.Auth
	case http.StatusNotFound, http.StatusGone:
		return exitcode.NotFound
	case http.StatusConflict, http.StatusPreconditionFailed:
		return exitcode.Refused
	case http.StatusMisdirectedRequest, http.StatusServiceUnavailable:
		return exitcode.NoLeader
	case http.StatusGatewayTimeout:
		return exitcode.Unknown
	}
	return exitcode.Failed
}
