package local

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// Local members listen on blocks of ports below the ephemeral port range.
const (
	firstPort     = 10000
	portsPerBlock = 20
	portBlocks    = 1000
)

// portBlock reserves the ports after base, so that no other local cluster uses them, even in another process.
//
// Checking that a port is free is not enough, because a member takes a while to start listening, and stops
// when a drill kills it. A listener on the block's first port therefore acts as a lock, which the OS releases
// even if tidalctl is killed.
type portBlock struct {
	base int
	lock net.Listener // listens on base
}

// reservePorts reserves a block with n free ports, starting at base+1. The caller must release it.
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

// release makes the block available to other clusters. The members that used it must have exited.
func (b portBlock) release() {
	_ = b.lock.Close() // The listener never accepted a connection.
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
