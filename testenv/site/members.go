package site

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv/ports"
)

// clusterName is the name of both the context and the cluster directory. The generated settings are never
// edited, so all default limits apply.
const clusterName = "prod"

type member struct {
	name    string // also the name of its data directory
	host    string // as passed to tidalctl init
	url     string
	metrics string // host and port
	kill    func()
}

// hostDir returns the directory that stands in for /etc/tidal on the member's host.
func (m *member) hostDir() string { return m.name + "-etc" }

func (m *member) bundle() string { return filepath.Join(clusterName, m.name+".bundle") }

// initCluster creates the cluster directory. Together with startCluster, it follows
// docs/operate/start-a-cluster.md.
func (s *site) initCluster(names ...string) {
	s.noteCertificates(firstCertificateDays)

	args := []string{"init", clusterName, "--backup", s.path(store), "--valid-days", fmt.Sprint(firstCertificateDays)}
	for _, name := range names {
		m := s.newMember(name)
		args = append(args, m.host)
		s.members = append(s.members, m)
	}
	s.ctl(args...)
}

func (s *site) newMember(name string) *member {
	addr := ports.Addr(s.t)
	_, peerPort, err := net.SplitHostPort(ports.Addr(s.t))
	s.must(err)
	return &member{name: name, host: name + "=" + addr + ":" + peerPort, url: "https://" + addr, metrics: ports.Addr(s.t)}
}

// addMember follows "Add a member" in docs/operate/members.md.
func (s *site) addMember(m *member) {
	s.ctl("bundle", "add", m.host)
	s.ctl("bundle", "install", m.bundle(), "--dir", m.hostDir())
	s.startMember(m)

	// This command runs on the new host, which has the member's files and no context.
	join := s.command(s.t.Context(), "tidalctl", "join", "--seed", s.members[0].url, "--yes", "--timeout", s.patience().String())
	join.Env = append(join.Env, "HOME="+s.path(m.hostDir()), "TIDAL_CONFIG="+s.path(filepath.Join(m.hostDir(), "tidal.yaml")))
	if out, err := join.CombinedOutput(); err != nil {
		s.fatalf("%s does not join: %v\n%s", m.name, err, out)
	}
	s.members = append(s.members, m)
}

func (s *site) startCluster() {
	for _, m := range s.members {
		s.startMember(m)
	}

	s.ctl("wait", "--for=healthy")
	s.operator = s.connect(s.operatorKey, s.urls()...)
	s.backend.Store(s.connect(s.backendKey, s.urls()...))
}

func (s *site) startMember(m *member) {
	s.writeFile(filepath.Join(m.hostDir(), "tidald.env"), "TIDAL_METRICS="+m.metrics+"\n")
	m.kill = s.startService(m.name, "tidalctl", "start", m.bundle(), "--dir", m.hostDir(), "--data-dir", s.path(m.name))
}

// distribute deploys changes in the cluster directory to all hosts.
func (s *site) distribute() {
	s.ctl("bundle", "write")
	for _, m := range s.members {
		s.ctl("bundle", "install", m.bundle(), "--dir", m.hostDir())
	}
}

func (s *site) urls() (urls []string) {
	for _, m := range s.members {
		urls = append(urls, m.url)
	}
	return urls
}

func (s *site) connect(key apiKey, urls ...string) *client.Client {
	c, err := client.New(client.Options{Endpoints: urls, Token: key.secret, Transport: &s.transport})
	s.must(err)
	return c
}

// awaitMembers waits until every member has contact with a leader, and has applied all writes.
func (s *site) awaitMembers() {
	read := request{method: http.MethodGet, path: "/items?limit=1&consistency=linearizable", token: s.operatorKey.secret}
	for _, m := range s.members {
		s.until(m.name+" to serve", func(ctx context.Context) error {
			_, err := s.sendTo(ctx, m, read)
			return err
		})
	}
}

func (s *site) restartMembers() {
	s.ctl("wait", "--for=healthy")
	s.duringFault(func() {
		s.ctl("rolling", "restart", "--exec", "kill $(cat {name}.pid)", "--yes")
	})
}

// replaceDisk replaces a different member's disk each month, so that a long run ends with none of its
// original disks.
func (s *site) replaceDisk() {
	m := s.members[s.day/30%len(s.members)]
	s.ctl("wait", "--for=healthy")
	s.duringFault(func() {
		m.kill()
		s.must(os.RemoveAll(s.path(m.name)))
		s.startMember(m)
		s.ctl("wait", "--for=member="+m.name+":ready", "--for=member="+m.name+":voter", "--for=healthy")
	})
	s.consumer.newDisk = s.consumer.away()
}
