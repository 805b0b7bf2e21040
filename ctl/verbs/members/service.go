package members

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
)

// lookupService resolves the name of a Kubernetes Service in this pod's namespace. A name with a dot is looked up as it is.
//
// The hooks need to tell a Service that is gone from a name server that is down, and a walk through the search list confuses
// the two. It ends at the node's name server, which says that a cluster's names do not exist, or fails for every such name.
// So only the namespace's own domain is tried.
func lookupService(ctx context.Context, name string) ([]string, error) {
	resolvConf, _ := os.ReadFile("/etc/resolv.conf") // Without the file, there is no search list.

	// StrictErrors keeps one query's NXDOMAIN from hiding another's failure.
	resolver := net.Resolver{PreferGo: true, StrictErrors: true}
	return resolver.LookupHost(ctx, qualifyService(name, string(resolvConf)))
}

// qualifyService appends the first search domain of resolvConf to a single-label name, if that domain is a namespace's, as
// in the file that the kubelet writes.
func qualifyService(name, resolvConf string) string {
	if strings.Contains(name, ".") {
		return name
	}

	for line := range strings.Lines(resolvConf) {
		fields := strings.Fields(line)
		isSearchList := len(fields) > 1 && fields[0] == "search"
		if isSearchList && strings.Contains(fields[1], ".svc.") {
			return name + "." + strings.TrimSuffix(fields[1], ".") + "."
		}
	}
	return name
}

// isNoSuchHost reports whether err is a name server's answer that a name does not exist, as opposed to a DNS failure.
func isNoSuchHost(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}
