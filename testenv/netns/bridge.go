package netns

import (
	"fmt"
	"os/exec"
	"strconv"
	"testing"
)

// TestNumber is the host number of the test process on the bridge. Machines use 2 to 254.
const TestNumber = 1

// Address returns the IP address of the machine with the given number.
func Address(number int) string { return "10.0.0." + strconv.Itoa(number) }

// hardwareAddress derives a MAC address from number, so that ARP caches stay valid when a machine is
// replaced.
func hardwareAddress(number int) string { return fmt.Sprintf("02:00:00:00:00:%02x", number) }

// Launcher returns the command prefix that runs a program on a machine created by [Bridge.Add].
func Launcher(name string) []string { return []string{"nsenter", "--net=" + namespaceFile(name)} }

func namespaceFile(name string) string { return "/run/netns/" + name }

// Bridge is the network that connects the test to its machines, each through its eth0 interface. Its methods
// fail the test on error.
type Bridge struct{ t testing.TB }

// NewBridge creates the bridge. It may only be called once, and only inside the namespaces (see [Rerun]).
func NewBridge(t testing.TB) *Bridge {
	t.Helper()
	if !Inside() {
		t.Fatal("a bridge outside of netns.Rerun would change the network of this machine")
	}

	// The private tmpfs prevents namespace names from colliding between tests.
	const create = `
		mkdir -p /run/netns
		mount --no-mtab -t tmpfs netns /run/netns
		ip link set lo up
		ip link add lab address "$1" up type bridge
		ip address add "$2/24" dev lab`
	b := &Bridge{t: t}
	b.run(create, hardwareAddress(TestNumber), Address(TestNumber))
	return b
}

// Add creates a machine at Address(number). name is limited to 10 characters, because it becomes part of an
// interface name.
func (b *Bridge) Add(name string, number int) {
	b.t.Helper()
	b.run(`ip netns add "$1"`, name)
	b.attach(name, namespaceFile(name), number)
}

// Attach connects a process that already has its own network namespace, and assigns it Address(number).
func (b *Bridge) Attach(pid, number int) {
	b.t.Helper()
	b.attach(strconv.Itoa(pid), fmt.Sprintf("/proc/%d/ns/net", pid), number)
}

// Detach disconnects a process that was connected by Attach, and that may have exited. Its number can be reused
// immediately.
//
// A namespace can outlive its processes. Until the kernel deletes it, it would refuse connections to its successor.
func (b *Bridge) Detach(pid int) {
	b.t.Helper()
	b.run(`ip link delete "port-$1" || ! ip link show "port-$1"`, strconv.Itoa(pid))
}

// attach connects the namespace at file. id is the name or PID that identifies it to the ip command.
func (b *Bridge) attach(id, file string, number int) {
	b.t.Helper()
	const connect = `
		ip link add "port-$1" master lab up type veth peer name eth0 address "$3" netns "$1"
		nsenter --net="$2" sh -ec "ip address add $4/24 dev eth0; ip link set eth0 up; ip link set lo up"`
	b.run(connect, id, file, hardwareAddress(number), Address(number))
}

// Remove deletes a machine created by Add. Its name can be reused immediately.
func (b *Bridge) Remove(name string) {
	b.t.Helper()

	// The kernel deletes a namespace and its devices in the background, so the port is deleted first.
	b.run(`ip link delete "port-$1"; ip netns delete "$1"`, name)
}

// SetConnected disconnects or reconnects a machine created by Add.
func (b *Bridge) SetConnected(name string, connected bool) {
	b.t.Helper()
	state := "down"
	if connected {
		state = "up"
	}
	b.run(`ip link set "port-$1" "$2"`, name, state)
}

func (b *Bridge) run(script string, args ...string) {
	b.t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.t.Fatalf("%s\nwith %q: %v\n%s", script, args, err, out)
	}
}
