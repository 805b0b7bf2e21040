package survey

import (
	"errors"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// RefusesKey reports whether a survey failed because the members rejected its API key.
func RefusesKey(err error) bool { return client.HasCode(err, api.CodeUnauthorized) }

// HasOtherAuthority reports whether a survey failed because a member presented a certificate from an
// untrusted CA.
func HasOtherAuthority(err error) bool {
	silent, ok := errors.AsType[*client.UnreachableError](err)
	return ok && silent.UnknownAuthority()
}

// WhyFailed briefly describes why a survey failed.
func WhyFailed(err error) string {
	silent, unreachable := errors.AsType[*client.UnreachableError](err)
	switch {
	case RefusesKey(err):
		return "they refuse operator.key"
	case HasOtherAuthority(err):
		return "their certificates were not issued by a CA in ca.pem"
	case unreachable && silent.Expired():
		return "their certificates have expired"
	case unreachable:
		return "none responds"
	case errors.Is(err, ErrNoCluster):
		return "they have not created the cluster yet"
	}
	return err.Error()
}
