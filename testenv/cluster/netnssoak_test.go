//go:build soak

package cluster

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/netns"
)

// The test serves the names on a bridge with two machines. The three first members run on one, and the other one moves.
const (
	homeMachine   = "home"
	homeNumber    = 2
	movingMachine = "away"
	firstNumber   = 10

	movedName = "moved.tidal.test"
	apiKey    = "soak-soak-soak-soak"
)

// A member runs in a network namespace that is deleted and created again with another address but the same host name.
// The others reconnect without a restart. Then the member is removed while it is cut off.
func TestSoak_GateHostNames(t *testing.T) {
	binary := Binary(t)
	if !netns.Inside() {
		netns.Require(t, "touch resolv.conf; mount --no-mtab --bind resolv.conf /etc/resolv.conf")
		netns.Rerun(t, os.Environ())
		return
	}

	bridge := netns.NewBridge(t)
	bridge.Add(homeMachine, homeNumber)
	bridge.Add(movingMachine, firstNumber)
	firstIP := netns.Address(firstNumber)
	names := serveNames(t)
	names.set(firstIP)

	c := &Cluster{Dir: t.TempDir(), t: t, words: &lockedBuffer{}, http: &http.Client{Timeout: 10 * time.Second, Transport: bearer{}}}
	c.writeTopology(binary)
	c.item("i")
	e := c.extraAt(binary, "moved", filepath.Join(c.Dir, "moved"), 9501, 9601, "--seed", c.Members[1].HTTP,
		"--advertise-http", movedName+":9501", "--advertise-grpc", movedName+":9601")
	e.within, e.HTTP, e.GRPC = netns.Launcher(movingMachine), "http://"+firstIP+":9501", movedName+":9601"
	e.Start()
	c.WaitRole("moved", api.RoleVoter)
	pids := map[string]int{}
	for _, m := range c.Members {
		pids[m.Name] = c.pid(m.Name)
	}
	var took []time.Duration
	// Each time another address: one that is used again waits for the neighbour entries of its old owner.
	for i, number := range []int{firstNumber + 1, firstNumber + 2, firstNumber + 3} {
		e.Kill()
		bridge.Remove(movingMachine)
		bridge.Add(movingMachine, number)
		ip := netns.Address(number)
		names.set(ip)
		e.HTTP = "http://" + ip + ":9501"
		e.Start()
		start := time.Now()
		c.view(c.Members[i%3])
		index := group(c, c.Members[0].Name).LastIndex
		c.Until("the moved member has what was written since", func() error {
			var s api.LocalStatus
			if err := c.Get(e.DevMember, "/cluster/status/local", &s); err != nil {
				return err
			}
			if len(s.Groups) == 0 || s.Groups[0].AppliedIndex < index {
				return fmt.Errorf("it stands at %+v, want %d", s.Groups, index)
			}
			return nil
		})
		took = append(took, time.Since(start).Round(10*time.Millisecond))
	}
	slices.Sort(took)
	t.Logf("changed address to streaming again: median %s, all %v", took[len(took)/2], took)

	// While it is cut off, the member is removed and keeps looking for a majority. When it is back, it is notified,
	// and the term of the others does not change.
	term := termOf(c)
	bridge.SetConnected(movingMachine, false)
	c.MustRemove("moved")
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); { // six election timeouts
		c.view(c.Members[1])
	}
	bridge.SetConnected(movingMachine, true)
	c.waitTold(e.DevMember)
	for range 100 {
		c.view(c.Members[2])
	}
	if now := termOf(c); now != term {
		t.Errorf("term %d, was %d before the removal of the member that was cut off", now, term)
	}
	for name, pid := range pids {
		if now := c.pid(name); now != pid {
			t.Errorf("%s was restarted", name)
		}
	}
}

// writeTopology starts three members on homeMachine, with keys.
func (c *Cluster) writeTopology(binary string) {
	c.t.Helper()
	homeIP := netns.Address(homeNumber)
	text := "members:\n"
	for i := range 3 {
		text += fmt.Sprintf("  - {name: home-%d, grpc_addr: \"%s:%d\", http_addr: \"%[2]s:%[4]d\"}\n", i, homeIP, 9601+i, 9501+i)
	}
	text += "election: {tick: 20ms, heartbeat_ticks: 1, election_ticks: 15}\nauth: {peer_key_file: peer.key, key_file: api.keys}\n"
	for name, content := range map[string]string{"tidal.yaml": text, "peer.key": strings.Repeat("k", 32), "api.keys": "operator read,write,operate " + apiKey + "\n"} {
		if err := os.WriteFile(filepath.Join(c.Dir, name), []byte(content), 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	for i := range 3 {
		name := fmt.Sprintf("home-%d", i)
		e := c.extraAt(binary, name, filepath.Join(c.Dir, name), 9501+i, 9601+i)
		e.within = netns.Launcher(homeMachine)
		e.HTTP, e.GRPC = fmt.Sprintf("http://%s:%d", homeIP, 9501+i), fmt.Sprintf("%s:%d", homeIP, 9601+i)
		e.Start()
		c.Members = append(c.Members, e.DevMember)
	}
}

// bearer shows the API key.
type bearer struct{}

func (bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+apiKey)
	return http.DefaultTransport.RoundTrip(r)
}

// nameServer serves one name, with no time to live.
type nameServer struct{ ip atomic.Value }

func (n *nameServer) set(ip string) { n.ip.Store(ip) }

// serveNames starts a name server, and makes it the only one for all processes in the namespaces of the test.
func serveNames(t *testing.T) *nameServer {
	ip := netns.Address(netns.TestNumber)
	settings := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(settings, []byte("nameserver "+ip+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "--no-mtab", "--bind", settings, "/etc/resolv.conf").CombinedOutput(); err != nil {
		t.Fatalf("mount %s: %v: %s", settings, err, out)
	}

	n := &nameServer{}
	conn, err := net.ListenPacket("udp", ip+":53")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() {
		_ = conn.Close()
		<-done
	})
	go func() {
		defer close(done)
		b := make([]byte, 1<<12)
		for {
			size, from, err := conn.ReadFrom(b)
			if err != nil {
				return
			}
			if answer, err := n.answer(b[:size]); err == nil {
				_, _ = conn.WriteTo(answer, from)
			}
		}
	}()
	return n
}

func (n *nameServer) answer(question []byte) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(question); err != nil {
		return nil, err
	}
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	ip, _ := n.ip.Load().(string)
	for _, q := range m.Questions {
		switch {
		case q.Name.String() != movedName+".":
			m.RCode = dnsmessage.RCodeNameError
		case q.Type == dnsmessage.TypeA:
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte(net.ParseIP(ip).To4())},
			})
		}
	}
	return m.Pack()
}
