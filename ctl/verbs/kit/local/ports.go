package local

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// Local members listen in blocks of ports, which are below those that the system gives to outgoing connections.
const (
	firstPort     = 10000
	portsPerBlock = 20
	portBlocks    = 1000
)

// portBlock reserves the ports after base against the local clusters of all processes.
//
// That a port is free does not reserve it: a member listens only some time after its start, and not at all while a drill has
// killed it. So the first port of a block serves as a lock, which the system releases even if tidalctl is killed.
type portBlock struct {
	base int
	lock net.Listener // at base
}

// reservePorts returns a block in which no process listens on the n ports from base+1 on. The caller must release it.
func reservePorts(n int) (portBlock, error) {
	if n >= portsPerBlock {
		return portBlock{}, fmt.Errorf("a local cluster needs %d ports, limit %d", n, portsPerBlock-1)
	}

	var bases []int
	for _, block := range rand.Perm(portBlocks) {
		bases = append(bases, firstPort+block*portsPerBlock)
	}
	return reserveFirst(bases, n)
}

// reserveFirst reserves the first block that is not reserved and has n free ports.
func reserveFirst(bases []int, n int) (portBlock, error) {
	for _, base := range bases {
		lock, err := listenAt(base)
		if err != nil {
			continue
		}

		block := portBlock{base: base, lock: lock}
		if portsAreFree(base+1, n) {
			return block, nil
		}
		block.release()
	}
	return portBlock{}, errors.New("no free ports were found for a local cluster")
}

// release lets other clusters use the block. Its members must have ended.
func (b portBlock) release() {
	_ = b.lock.Close() // The listener has accepted no connection.
}

func portsAreFree(from, n int) bool {
	for port := from; port < from+n; port++ {
		l, err := listenAt(port)
		if err != nil {
			return false
		}
		_ = l.Close()
	}
	return true
}

func listenAt(port int) (net.Listener, error) {
	return net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
}
