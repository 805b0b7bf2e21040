package operator

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/testenv/simnet"
)

// envInside has the path of tidald, and is set only for the run of a test that has a network of its own.
const envInside = "TIDAL_OPERATOR_INSIDE"

// peerPort is where every member in a namespace listens for its peers.
const peerPort = "9601"

// InNamespaces gives a test a site whose members each have a network namespace, so that the kernel causes the faults of their links and
// TCP reacts to them. It runs the test again in a network of its own, and changes nothing of the machine. The kernel cannot delay
// packets everywhere, so this site has no slow links. Its clusters must be Secure.
func InNamespaces(t *testing.T, tidald func() string, test func(Site)) {
	if program := os.Getenv(envInside); program != "" {
		p := NewProcesses(t, Programs{Tidald: program})
		p.network = newNamespaces(t)
		test(p)
		return
	}

	const needs = `ip link add lab type bridge; ip link add port type veth peer name eth0
		iptables -A INPUT -m statistic --mode random --probability 0.5 -j DROP; tc qdisc add dev port root tbf rate 1mbit burst 32k latency 1s`
	if out, err := exec.Command("unshare", "--net", "sh", "-ec", needs).CombinedOutput(); err != nil {
		t.Skipf("skipped: namespaces need root, unshare, ip, tc and iptables: %v %s", err, out)
	}

	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	inner := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", os.Args[0], "-test.v", "-test.run", only)
	for _, name := range []string{"seed", "seeds", "test.timeout"} {
		inner.Args = append(inner.Args, "-"+name, flag.Lookup(name).Value.String())
	}
	inner.Env = append(os.Environ(), envInside+"="+tidald())

	out, err := inner.CombinedOutput()
	t.Logf("in the namespaces:\n%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("the test has not passed in the namespaces: %v", err)
	}
}

// namespaces is a network of machines on a bridge, whose faults are rules of iptables and tc.
type namespaces struct {
	t *testing.T

	mu    sync.Mutex
	hosts map[string]string // the IP address of each machine
	rules map[string]bool   // those that are in force, as commands
}

func newNamespaces(t *testing.T) *namespaces {
	n := &namespaces{t: t, hosts: map[string]string{}, rules: map[string]bool{}}
	n.run(`mkdir -p /run/netns; mount -t tmpfs netns /run/netns
		ip link set lo up; ip link add lab up type bridge; ip address add 10.0.0.1/24 dev lab`)
	return n
}

func (n *namespaces) run(script string) {
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		n.t.Errorf("%s: %v: %s", script, err, out)
	}
}

func (n *namespaces) add(name string) (_ Addresses, listens string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	host := "10.0.0." + strconv.Itoa(len(n.hosts)+2)
	n.hosts[name] = host
	n.run(fmt.Sprintf(`ip netns add %[1]s; ip link add port-%[1]s master lab up type veth peer name eth0 netns %[1]s
		ip -n %[1]s link set lo up; ip -n %[1]s link set eth0 up; ip -n %[1]s address add %[2]s/24 dev eth0`, name, host))

	addresses := Addresses{HTTP: host + ":9501", GRPC: host + ":" + peerPort, Metrics: host + ":9701"}
	return addresses, addresses.GRPC
}

func (n *namespaces) launcher(name string) []string {
	return []string{"nsenter", "--net=/run/netns/" + name}
}

func (n *namespaces) open(string, int, string, string) (func(), error) { return func() {}, nil }

// drop lets a machine drop some of the packets of another one, or ends that.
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
	n.run(fmt.Sprintf("nsenter --net=/run/netns/%s iptables %s %s", receiver, action, rule))
}

func (n *namespaces) setCut(from, to string, cut bool) {
	n.drop(to, from, "-p tcp --dport "+peerPort, cut)
	n.drop(from, to, "-p tcp --sport "+peerPort, cut)
}

func (n *namespaces) setClosed(from, to string, closed bool) {
	n.drop(to, from, "-p tcp --syn --dport "+peerPort, closed)
}

// setLink loses packets, and limits the port of the sender, which all its links share.
func (n *namespaces) setLink(from, to string, link simnet.Link) {
	n.drop(to, from, fmt.Sprint("-m statistic --mode random --probability ", lossyShare), link.Loss > 0)
	if link.BytesPerSecond == 0 {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	rate := link.BytesPerSecond * (len(n.hosts) - 1)
	n.run(fmt.Sprintf("tc -n %s qdisc replace dev eth0 root tbf rate %dbps burst 64k latency 100ms", from, rate))
}
