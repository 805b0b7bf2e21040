package operator

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/netns"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// peerPort is the peer port of every member that runs in a namespace.
const peerPort = "9601"

// InNamespaces runs test on a site where each member has its own network namespace, so that the kernel
// injects link faults and real TCP reacts to them. The test is re-executed in an isolated network and leaves
// the machine unchanged. Not every kernel can delay packets, so this site does not support latency. Its
// clusters must be Secure.
func InNamespaces(t *testing.T, test func(Site)) {
	if !netns.Inside() {
		netns.Require(t, `iptables -A INPUT -m statistic --mode random --probability 0.5 -j DROP
			tc qdisc add dev port root tbf rate 1mbit burst 32k latency 1s`)
		netns.Rerun(t, append(os.Environ(), "TIDALD="+testenv.Tidald(t)), "seed", "seeds")
		return
	}

	p := NewProcesses(t, Programs{Tidald: testenv.Tidald(t)})
	p.network = newNamespaces(t)
	test(p)
}

// namespaces is a bridged network that injects faults with iptables and tc rules.
type namespaces struct {
	t      *testing.T
	bridge *netns.Bridge

	mu    sync.Mutex
	hosts map[string]string // the IP address of each machine
	rules map[string]bool   // those that are in force, as commands
}

func newNamespaces(t *testing.T) *namespaces {
	return &namespaces{t: t, bridge: netns.NewBridge(t), hosts: map[string]string{}, rules: map[string]bool{}}
}

func (n *namespaces) run(script string) {
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		n.t.Errorf("%s: %v: %s", script, err, out)
	}
}

func (n *namespaces) add(name string) (_ Addresses, listens string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	number := netns.TestNumber + 1 + len(n.hosts)
	n.bridge.Add(name, number)
	host := netns.Address(number)
	n.hosts[name] = host

	addresses := Addresses{HTTP: host + ":9501", GRPC: host + ":" + peerPort, Metrics: host + ":9701"}
	return addresses, addresses.GRPC
}

func (n *namespaces) launcher(name string) []string { return netns.Launcher(name) }

func (n *namespaces) open(string, int, string, string) (func(), error) { return func() {}, nil }

// drop adds or removes a rule that makes receiver drop matching packets from sender.
func (n *namespaces) drop(receiver, sender, match string, set bool) {
	n.mu.Lock()
	defer n.mu.Unlock()

	rule := fmt.Sprintf("INPUT -s %s %s -j DROP", n.hosts[sender], match)
	if n.rules[receiver+rule] == set {
		return
	}
	n.rules[receiver+rule] = set

	action := "-D"
	if set {
		action = "-A"
	}
	n.run(fmt.Sprintf("%s iptables %s %s", strings.Join(netns.Launcher(receiver), " "), action, rule))
}

func (n *namespaces) setCut(from, to string, cut bool) {
	n.drop(to, from, "-p tcp --dport "+peerPort, cut)
	n.drop(from, to, "-p tcp --sport "+peerPort, cut)
}

func (n *namespaces) setClosed(from, to string, closed bool) {
	n.drop(to, from, "-p tcp --syn --dport "+peerPort, closed)
}

// setLink applies packet loss and a bandwidth limit. The limit is on the sender's port, so all of its links
// share it.
func (n *namespaces) setLink(from, to string, link simnet.Link) {
	n.drop(to, from, fmt.Sprint("-m statistic --mode random --probability ", lossyShare), link.Loss > 0)
	n.drop(to, from, fmt.Sprintf("-m length --length %d:65535", largestPacket+1), link.LargestPacket > 0)
	if link.BytesPerSecond == 0 {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	rate := link.BytesPerSecond * (len(n.hosts) - 1)
	n.run(fmt.Sprintf("tc -n %s qdisc replace dev eth0 root tbf rate %dbps burst 64k latency 100ms", from, rate))
}
