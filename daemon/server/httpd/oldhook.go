package httpd

import (
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// refuseOldHook stops a Helm rollback to ident.LastRelease once the upgrade is finalized, because that release could no
// longer read the data. Helm runs the hooks of the revision that it returns to, and those of that release check no versions.
// But they fail before any pod stops if they cannot list the members. Later hooks check for themselves, so this file goes
// with the next release.
func (s *Server) refuseOldHook(r *request) error {
	if !s.opts.InChart || !isOldTidalctl(r.UserAgent()) {
		return nil
	}
	if _, ofMember := proxy.CallerOf(r.Context()); ofMember || r.marked {
		return nil
	}

	// Only the hooks address a member by its own DNS name. People and applications use a Service or a forwarded port.
	local := s.opts.Self.Local()
	isHook := r.Host == local.HTTPAddr
	isFinalized := local.Upgrade != nil && ident.ParseCapabilities(local.Upgrade.Active)&^ident.Required != 0
	if !isHook || !isFinalized {
		return nil
	}

	return api.NewProblem(api.CodeCapabilityMissing, "the upgrade from "+ident.LastRelease+" is finalized, so that version can no longer read the data; "+
		"Helm leaves a refused rollback pending, so now roll back to the revision that helm history shows as deployed")
}

// isOldTidalctl reports whether a User-Agent header is from tidalctl of ident.LastRelease or earlier. Later versions add
// their platform. The version itself is no guide, because an image built from source reports "dev".
func isOldTidalctl(userAgent string) bool {
	return strings.HasPrefix(userAgent, "tidalctl/") && !strings.Contains(userAgent, " (")
}
