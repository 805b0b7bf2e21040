package dev

import (
	"fmt"
	"net"
	"strconv"
)

// metricsAddrs returns each member's metrics address, or nil if dev does not assign them. The members share
// one configuration file, so the port in metrics.bind goes to the first member, and the others use
// consecutive ports.
func (o Options) metricsAddrs() ([]string, error) {
	settings, err := o.settings()
	if err != nil {
		return nil, err
	}
	host, first, flag := "127.0.0.1", o.MetricsBase+1, fmt.Sprintf("--metrics-base %d", o.MetricsBase)
	switch bind, set := settings["metrics"]["bind"]; {
	case set && o.MetricsBase != 0:
		return nil, &UsageError{"--metrics-base and --set metrics.bind both set the metrics ports: use one of them"}
	case set:
		if plain, err := strconv.Unquote(bind); err == nil {
			bind = plain
		}
		var port string
		host, port, err = net.SplitHostPort(bind)
		if err == nil {
			first, err = strconv.Atoi(port)
		}
		flag = "--set metrics.bind=" + bind
		if err != nil {
			return nil, &UsageError{flag + ": want HOST:PORT"}
		}
		if first == 0 {
			return nil, nil // The kernel gives each member a free port.
		}
	case o.MetricsBase == 0:
		return nil, nil
	}
	last := first + o.Nodes - 1
	if first < 1 || last > 65535 {
		return nil, &UsageError{fmt.Sprintf("%s: the members need the ports %d to %d; want ports from 1 to 65535", flag, first, last)}
	}
	for _, other := range []struct {
		flag string
		base int
	}{{"--http-base", o.HTTPBase}, {"--grpc-base", o.GRPCBase}} {
		if first <= other.base+o.Nodes && last > other.base {
			return nil, &UsageError{fmt.Sprintf("%s and %s %d: the ports of %s overlap", flag, other.flag, other.base, countMembers(o.Nodes))}
		}
	}
	var addrs []string
	for port := first; port <= last; port++ {
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addrs, nil
}
