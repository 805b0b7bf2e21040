package daemon

import "net"

// foundSeed stores the addresses of the cluster that this member is about to join.
func (d *Daemon) foundSeed(addrs []string) { d.seedAddrs.Store(&addrs) }

// newHosts returns the hosts of members that may be missing from the applied roster: all members while this
// one is joining, and afterwards those that joined more recently. Without a peer key, their requests would
// otherwise be mistaken for client requests and rejected.
func (d *Daemon) newHosts() (hosts []string) {
	var addrs []string
	if found := d.seedAddrs.Load(); found != nil && d.member.Roster().Version == 0 {
		addrs = append(addrs, *found...)
	}
	for _, m := range d.member.Others() {
		addrs = append(addrs, m.HTTPAddr, m.GRPCAddr)
	}

	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
