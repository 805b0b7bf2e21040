// Package loopback finds members whose address leads each machine to itself, so that members on other machines cannot reach them.
//
// Callers: tidald, the commands that write bundles, and package verdict.
package loopback

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// Is reports whether the host of addr, which is HOST:PORT, is localhost or a loopback address. It resolves no name.
func Is(addr string) bool {
	host, _, _ := net.SplitHostPort(addr) // An invalid address has no host.
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback()
	}
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}

// Warnings returns a sentence if only some of the addresses at which members reach each other are loopback addresses. That is
// no error: the other addresses may be of the same machine, or tunnels may connect the members.
func Warnings(peerAddrs []string) []string {
	var local, others []string
	for _, addr := range peerAddrs {
		if Is(addr) {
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
