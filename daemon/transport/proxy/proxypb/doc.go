// Package proxypb is the wire of package proxy, generated from proxy.proto. Only that package uses it: what arrives
// here has not been checked.
package proxypb

//go:generate go -C ../../../../tools run ./protogen ../daemon/transport/proxy/proxypb/proxy.proto
