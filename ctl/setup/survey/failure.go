package survey

import (
	"errors"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// RefusesKey reports whether a survey has failed because the members do not know the key that was sent.
func RefusesKey(err error) bool { return client.HasCode(err, api.CodeUnauthorized) }

// HasOtherAuthority reports whether a survey has failed because a member has responded, with a certificate of an authority that is not trusted.
func HasOtherAuthority(err error) bool {
	silent, ok := errors.AsType[*client.UnreachableError](err)
	return ok && silent.UnknownAuthority()
}

// WhyFailed says in few words why a survey has failed.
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
