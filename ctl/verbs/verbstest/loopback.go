// Package verbstest has what the tests of package verbs and of its groups of commands share.
package verbstest

import (
	"context"
	"net"
	"os"
	"syscall"
)

// DialLoopback connects only to this machine. The fixtures name members such as 10.0.0.1, and commands try the addresses that they
// learn, which may belong to somebody in the network of whoever runs the tests.
func DialLoopback(ctx context.Context, network, address string) (net.Conn, error) {
	if host, _, _ := net.SplitHostPort(address); host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ENETUNREACH)}
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
