package reach

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// IsLoopback reports whether the host in addr (HOST:PORT) is localhost or a loopback address. It does not use DNS.
func IsLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr) // An invalid address has no host.
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback()
	}
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}

// LoopbackWarnings returns a warning if peerAddrs mixes loopback and other addresses. This is not an error, because
// the other addresses may belong to the same machine, or the members may be connected by tunnels.
func LoopbackWarnings(peerAddrs []string) []string {
	var local, others []string
	for _, addr := range peerAddrs {
		if IsLoopback(addr) {
			local = append(local, addr)
		} else {
			others = append(others, addr)
		}
	}
	if len(local) == 0 || len(others) == 0 {
		return nil
	}

	return []string{fmt.Sprintf("the member at %s cannot reach %s from another machine; unless all members share one machine, "+
		"use a host name or an IP address that the others reach", others[0], strings.Join(local, " or "))}
}
