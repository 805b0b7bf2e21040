package peer

import (
	"slices"
	"sync"
	"time"
)

// Paths caches the IP address used for the latest connection to each member, so that an address that drops
// packets only delays the first connection. The zero value is ready to use. It is safe for concurrent use.
type Paths struct {
	mu sync.Mutex
	to map[string]path // by host:port
}

// path describes the latest connection to a member.
type path struct {
	ip        string
	roundTrip time.Duration // duration of the TCP handshake
	at        time.Time
	misleads  bool // something other than the member accepted the connection
}

// order returns ips in dialling order. The address used last time comes first, unless the wrong server
// responded there, in which case it comes last.
func (p path) order(ips []string) []string {
	i := slices.Index(ips, p.ip)
	if i < 0 {
		return ips
	}

	if p.misleads {
		return slices.Concat(ips[i+1:], ips[:i+1])
	}
	return slices.Concat(ips[i:i+1], ips[:i], ips[i+1:])
}

// latest returns the last path used for addr, or the zero value if there is none.
func (p *Paths) latest(addr string) path {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.to[addr]
}

// connected records a new connection to addr.
func (p *Paths) connected(addr, ip string, roundTrip time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()

	_, known := p.to[addr]
	if p.to == nil || !known && len(p.to) >= maxNames {
		p.to = map[string]path{}
	}
	p.to[addr] = path{ip: ip, roundTrip: roundTrip, at: time.Now()}
}

// misled records that the latest connection to addr reached something other than the expected member.
func (p *Paths) misled(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if latest, known := p.to[addr]; known {
		latest.misleads = true
		p.to[addr] = latest
	}
}
